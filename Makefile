# The project's own commands. `make demo` and `make test` need nothing but Python 3.11 or newer and make.
PYTHON ?= python3
VENV := .venv
CONSTRAINTS := constraints.txt
# With the lowest versions of the libraries that pyproject.toml allows: make test LOWEST=1
ifdef LOWEST
VENV := build/lowest
CONSTRAINTS := build/lowest.txt
endif
BIN := $(VENV)/bin
STAMP := $(VENV)/.installed
RUNS := $(VENV)/.runs
SITE := $(VENV)/.site
BUILDS := $(VENV)/.builds
BROWSER_TOOLS := $(VENV)/.browser
ALL_TOOLS := $(VENV)/.all
AXE := $(VENV)/axe/node_modules/axe-core/axe.min.js
# Tests start Python hundreds of times: without bytecode on the disk half of the time would go into compiling.
PYTEST := PYTHONDONTWRITEBYTECODE= $(BIN)/python -m pytest
# A directory for the files of the tests outside the labs. pytest empties it, so a nested run must not inherit it.
unexport BASETEMP
TEMP_FLAG := $(BASETEMP:%=--basetemp=%)

.PHONY: lock demo test test-live test-offline test-slow test-all test-scheduler-cases stalls check pages site wheel packages film fuzz lab lab-smoke lab-vm lab-vm-smoke \
    test-browser faults faults-smoke soak speakers noise bench conformance simulation simulation-noise simulation-portion simulation-ring planted model \
    setup setup-all clean help faults-seeds simulation-smoke explain-scheduler-cases

setup: $(STAMP)

# Everything that `.ci/run` needs, so that no stage installs packages under another.
setup-all: $(ALL_TOOLS)
	@touch $(STAMP) $(SITE) $(BROWSER_TOOLS)

help:
	@echo 'make demo          start a local cluster and show a failover'
	@echo 'make setup         create .venv with the development tools'
	@echo 'make check test    lint, types and the fast tests'
	@echo 'make test-all      also the UI, simulation and embedded cluster tests'
	@echo 'make test-browser  the web console in Chromium (needs chromium and npm)'
	@echo 'make lab-smoke     clusters in Linux namespaces, with real Pacemaker nodes (root, Debian)'
	@echo 'make lab           all tests in that lab; continues where the last run ended (root, Debian)'
	@echo 'make faults        random faults on the real daemons in that lab (root, Debian)'
	@echo 'make lab-vm        fencing and storage recipes on virtual machines (root, Debian)'

# Several stamps: the demo needs only what runs hashell, and does not wait for the developers' tools.
$(STAMP): EXTRA := dev
$(RUNS): EXTRA := serve
$(SITE): EXTRA := site
$(BUILDS): EXTRA := build
$(BROWSER_TOOLS): EXTRA := browser
$(ALL_TOOLS): EXTRA := dev,site,browser
$(STAMP) $(RUNS) $(SITE) $(BUILDS) $(BROWSER_TOOLS) $(ALL_TOOLS): pyproject.toml $(CONSTRAINTS)
	@command -v $(PYTHON) >/dev/null || \
	    { echo "there is no $(PYTHON) here; on Debian: apt-get install python3-venv" >&2; exit 5; }
	@$(PYTHON) -c 'import sys; sys.exit(sys.platform != "linux")' || \
	    { echo "hashell runs on Linux only; elsewhere, use it in a virtual machine or a container" >&2; exit 5; }
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11))' || \
	    { echo "hashell needs Python 3.11 or newer; say which with: make PYTHON=python3.12 $(MAKECMDGOALS)" >&2; exit 5; }
	@$(PYTHON) -m tools.makevenv $(VENV) $(EXTRA) $(CONSTRAINTS)
	@touch $@

build/lowest.txt: pyproject.toml constraints.txt tools/lowest.py
	@mkdir -p build
	@$(PYTHON) -m tools.lowest >$@.new
	@mv $@.new $@

# Reuse the development environment if it exists.
demo: $(if $(wildcard $(STAMP)),$(STAMP),$(RUNS))
	@$(BIN)/hashell demo
	@! test -t 1 || echo 'hashell is in $(BIN); to type it: export PATH=$$PWD/$(BIN):$$PATH'

# Update the lock file after a change of dependencies. Needs uv. To upgrade all of them: UV_FLAGS=--upgrade
lock:
	uv pip compile -q --universal --python-version 3.11 --all-extras --no-annotate --custom-compile-command 'make lock' \
	    $(UV_FLAGS) pyproject.toml -o constraints.txt

# Regenerate reference pages, man pages and completions. The tests only compare them.
pages: setup
	@$(BIN)/python -m tools.pages

# Packages for Debian, RPMs and a repository for apt, in dist/. For one system: HASHELL_FOR=debian13; a signed repository:
# HASHELL_KEY=the name of a key of gpg
packages: $(if $(wildcard $(STAMP)),$(STAMP),$(BUILDS))
	@$(BIN)/python -m tools.packages $(HASHELL_FOR:%=--for %)

# dist/hashell-….whl, tried in an empty environment. Then, on any machine with uv: uvx --from dist/hashell-….whl hashell demo
wheel: $(if $(wildcard $(STAMP)),$(STAMP),$(BUILDS))
	@$(BIN)/python -m tools.makewheel

# The HTML manual, in build/site. Broken links and assets from other hosts fail the build.
site: $(SITE)
	@$(BIN)/python -m tools.site

# Record the README's animation on an embedded cluster. A test detects when it is outdated.
film: setup
	@$(BIN)/python -m tests.tui.film

# The tiers are listed in tests/tiers.toml. To run the variants that they leave to `.ci/run --full`: MARKS=full
MARKS := not full
# Four workers also suit two cores if many tests wait for daemons.
test: TIER := --tier=fast -n 2
test-live: TIER := --tier=live -n 4
test-offline: TIER := --tier=offline -n 2
test-slow: TIER := --tier=live --tier=offline -n 4
test-all: TIER := -n 4
test-all: MARKS := full or not full
test test-live test-offline test-slow test-all: setup
	$(PYTEST) -q --dist loadfile --no-loadscope-reorder --ignore=tests/benchmarks $(TIER) \
	    -m '($(MARKS)) and not scheduler_cases' $(TEMP_FLAG) $(PYTEST_FLAGS)

# The web console in Chromium. To keep screenshots: HASHELL_SCREENSHOTS=build/screenshots
test-browser: setup $(BROWSER_TOOLS) $(AXE)
	$(PYTEST) -q tests/browser $(TEMP_FLAG) $(PYTEST_FLAGS)

$(AXE): | setup
	@command -v npm >/dev/null || { echo "npm is needed to fetch axe-core; on Debian: apt-get install npm" >&2; exit 5; }
	npm install --prefer-offline --loglevel=error --no-audit --no-fund --ignore-scripts --prefix $(VENV)/axe axe-core@4.14.2

# Expose rare races by stalling event loops and threads. For other tests: HASHELL_PARTS=tests/client
stalls: setup
	$(PYTEST) -q -p tests.support.stalls -n $${HASHELL_JOBS:-8} $(or $(HASHELL_PARTS),tests/tui)

check: setup
	$(BIN)/ruff format --check hashell tests tools docs setup.py
	$(BIN)/ruff check hashell tests tools docs setup.py
	$(BIN)/mypy hashell
	$(BIN)/lint-imports

# 1,000 cluster and membership seeds. For new seeds: HASHELL_MINUTES=30 make simulation-portion
simulation: setup
	HASHELL_SEEDS=$${HASHELL_SEEDS:-1000} $(PYTEST) -q -n $${HASHELL_JOBS:-2} --dist worksteal --timeout=3000 tests/simulation

# 30 fixed seeds, which cover every layout.
simulation-smoke: setup
	HASHELL_SEEDS=30 $(PYTEST) -q --tier=offline tests/simulation/test_cluster.py -k mixed_seeds

simulation-portion: setup
	@$(BIN)/python -m tests.simulation --minutes $${HASHELL_MINUTES:-110} --jobs $${HASHELL_JOBS:-2} \
	    $${HASHELL_RECORD:+--record $$HASHELL_RECORD} $${HASHELL_SEED:+--first-seed $$HASHELL_SEED}

# One simulated hour of harmless disturbances per seed: no node may be fenced, and no resource may move.
simulation-noise: setup
	@$(BIN)/python -m tests.simulation --noise --minutes $${HASHELL_MINUTES:-110} --jobs $${HASHELL_JOBS:-2} \
	    $${HASHELL_RECORD:+--record $$HASHELL_RECORD} $${HASHELL_SEED:+--first-seed $$HASHELL_SEED}

# Mutation testing of the simulation. Mutants with a recorded result are skipped.
planted: setup
	@$(BIN)/python -m tests.simulation.planted --seconds $${HASHELL_SECONDS:-60} $(HASHELL_PARTS)

# Membership and leases only, 2,000 seeds.
# Overnight: HASHELL_SEEDS=100000 make simulation-ring
simulation-ring: setup
	HASHELL_SEEDS=$${HASHELL_SEEDS:-2000} $(PYTEST) -q -n $${HASHELL_JOBS:-2} --timeout=3000 \
	    tests/simulation/test_ring.py tests/simulation/test_lease.py

# Well-formed messages with one extreme value, and ten million random packets. A full run takes a night.
# For a 1% sample: HASHELL_SHARE=100 HASHELL_SEED=7 make fuzz
fuzz: setup
	@$(BIN)/python -m tests.adversary --share $${HASHELL_SHARE:-1} --seed $${HASHELL_SEED:-1} $(HASHELL_PARTS)

# Model checking with Spin: see docs/internals/models.md. One model: HASHELL_PARTS=merge
# Only the models that differ from tests/spin/checked.json: HASHELL_PARTS=--changed
model:
	@$(PYTHON) -m tests.spin $(HASHELL_PARTS)

# `lab` and `lab-vm` keep their results in build/results and continue with the parts that have not passed.
# Some parts: HASHELL_PARTS="fencing lease". Discard their results first: HASHELL_RESTART=1. Side by side: HASHELL_LABS=2
LABRUN = PYTHONDONTWRITEBYTECODE= $(BIN)/python -m tests.support.labrun $(if $(filter-out 0,$(HASHELL_RESTART)),--restart)

lab: setup
	@$(LABRUN) --labs $(or $(HASHELL_LABS),1) tests/lab $(HASHELL_PARTS)

lab-smoke: setup
	$(PYTEST) -v --durations=15 --timeout=900 -m 'smoke and ($(MARKS))' tests/lab

# Virtual machines with their own kernels, for watchdogs and shared file systems.
lab-vm: setup
	@$(LABRUN) --labs $(or $(HASHELL_LABS),2) tests/vm $(HASHELL_PARTS)

lab-vm-smoke: setup
	$(PYTEST) -v -m smoke tests/vm

# Random faults on the real daemons, with one seed per round. For given seeds: HASHELL_SEED=100 HASHELL_ROUNDS=30 make faults
faults: setup
	@$(BIN)/python -m tests.faults --rounds $${HASHELL_ROUNDS:-10} $${HASHELL_SEED:+--seed $$HASHELL_SEED}

faults-smoke: setup
	@$(BIN)/python -m tests.faults --smoke

faults-seeds: setup
	@$(BIN)/python -m tests.faults --fixed-seeds

# Long runs of two-node fence races, and then of scripted and random faults.
soak: setup
	HASHELL_ROUNDS=$${HASHELL_ROUNDS:-50} HASHELL_SEED=$${HASHELL_SEED:-$$(date +%s)} \
	    $(PYTEST) -v -s --timeout=900 tests/lab/fencing/test_fence_race.py
	$(BIN)/python -m tests.faults --script '*'
	HASHELL_ROUNDS=$${HASHELL_ROUNDS:-50} $(MAKE) faults

# `speakers` injects faults on the node with the virtual IP and checks for a duplicate address. `noise` applies harmless
# disturbances. Both append their counts to a file in build/records (or in HASHELL_RECORDS).
# Labs may run side by side (HASHELL_LABS says how many).
# Some kinds only, in turn: HASHELL_KINDS="lost lost cut" make speakers
speakers: setup
	HASHELL_ROUNDS=$${HASHELL_ROUNDS:-50} HASHELL_SEED=$${HASHELL_SEED:-$$(date +%s)} \
	    $(PYTEST) -v -s tests/lab/lease/test_speakers.py

noise: setup
	HASHELL_MINUTES=$${HASHELL_MINUTES:-60} HASHELL_SEED=$${HASHELL_SEED:-$$(date +%s)} \
	    $(PYTEST) -v -s tests/lab/lease/test_noise.py

bench: setup
	@$(BIN)/python -m tests.benchmarks

# The tests that read Pacemaker's scheduler cases, and are skipped without them.
test-scheduler-cases: setup
	$(PYTEST) -q -n 2 --timeout=3000 -m scheduler_cases $(TEMP_FLAG)

explain-scheduler-cases: setup
	@$(BIN)/python -c 'from tests.conformance.scheduler_runner import explain_missing_cases as explain; print(explain())'

# One part: HASHELL_PARTS=vectors or HASHELL_PARTS=scheduler
conformance: setup
	@$(BIN)/python -m tests.conformance $(HASHELL_PARTS)

clean:
	rm -rf $(VENV) build *.egg-info .mypy_cache .ruff_cache .pytest_cache .hypothesis

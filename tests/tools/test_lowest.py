"""The constraints for the run with the lowest allowed libraries."""

import pytest

from tools.lowest import list_constraints

EXTRAS = {"exporter": ["a_b>=2"], "serve": ["a_b>=2"], "dev": ["a-b>=2", "pytest>=7"]}


def test_libraries_get_their_lower_bounds_and_only_the_tools_stay_locked():
    project = {"dependencies": ["c>=1.1,<2", "d>=5; python_version >= '3.15'"], "optional-dependencies": EXTRAS}
    locked = ["# comment", "a-b==3", "c==1.9", "indirect==4", "pytest==8"]
    assert list_constraints(project, locked) == ["a_b==2", "c==1.1,<2", "d==5; python_version >= '3.15'", "pytest==8"]


def test_library_without_a_lower_bound_is_refused():
    project = {"dependencies": ["unbounded; python_version >= '3.15'"], "optional-dependencies": EXTRAS}
    with pytest.raises(ValueError, match="unbounded"):
        list_constraints(project, [])

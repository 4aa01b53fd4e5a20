"""The shell's `configure` subcommands: definitions such as `primitive`, and commands such as `commit`.

See docs/protocols/crm-language.md 5 and 8.
"""

from __future__ import annotations

from hashell.shell.command_options import Option
from hashell.shell.command_table import Argument, Command, LazyLevel, Level

_SPEC = Argument("SPEC", "specs", optional=True, repeat=True)
_PLAN = Option("--plan", "show what the cluster would do, and change nothing")
_RAISE = Option("--raise", "change only the timeouts that are too short")
_FORCE = Option("-f --force", "delete resources even if they are running")


def _statement(
    name: str,
    summary: str,
    form: str,
    help_: str,
    completer: str = "statement",
    aliases: tuple[str, ...] = (),
    example: str = "",
    crmsh: str = "",
    explains: str = "",
) -> Command:
    words = Argument(form, completer, optional=True, repeat=True)
    return Command(
        name,
        "configure.object_creation:define",
        summary,
        (words,),
        help_,
        aliases,
        statement=True,
        edits=True,
        example=example,
        crmsh=crmsh,
        explains=explains,
    )


def _resources() -> tuple[Command, ...]:
    body = "An attribute set may begin with $id=ID, a SCORE: and rules. @ID refers to another resource's value."
    return (
        _statement(
            "primitive",
            "define a resource",
            "ID [CLASS:[PROVIDER:]]TYPE [params …] [meta …] [op …]",
            "primitive ID {[class:[provider:]]type|@template} [description=…]\n"
            "    [params name=value …] [meta name=value …] [utilization name=value …]\n"
            "    [op NAME interval=… timeout=… …]\n\n" + body,
            aliases=("resource",),
            example="primitive mail ocf:pacemaker:Dummy op monitor interval=10s timeout=20s",
            crmsh="same",
        ),
        _statement(
            "group",
            "define a group: its members start in order and stay together",
            "ID MEMBER… [meta …]",
            "group ID member [member …] [description=…] [params …] [meta …]",
            example="group office web cache",
            crmsh="same",
        ),
        _statement(
            "clone",
            "run a resource on several nodes",
            "ID RESOURCE [meta …]",
            "clone ID resource [description=…] [params …] [meta …]\n\nIn the shell, interleave=true is added, "
            "and promotable=true if the agent can be promoted.",
            example="clone cache-clone cache meta interleave=true",
            crmsh="same",
        ),
        _statement(
            "bundle",
            "run a resource in containers",
            "ID docker|podman image=… [network …] [storage …]",
            "bundle ID {docker|podman} image=… [name=value …] [network … [port-mapping …]]\n"
            "    [storage [storage-mapping …]] [meta …] [primitive ID]",
            example="bundle app podman image=registry.example.com/app:1 replicas=2 network "
            "ip-range-start=192.0.2.50 port-mapping port=8080 meta target-role=Stopped",
            crmsh="same",
        ),
        _statement(
            "rsc_template",
            "define a template for primitives",
            "ID AGENT [params …] …",
            "rsc_template ID [class:[provider:]]type [params …] [meta …] [op …]\n\n"
            "A primitive uses it with: primitive ID @TEMPLATE",
            example="rsc_template quick ocf:pacemaker:Dummy op monitor interval=5s timeout=20s\nprimitive q1 @quick",
            crmsh="same",
        ),
    )


def _constraints() -> tuple[Command, ...]:
    return (
        _statement(
            "location",
            "define where a resource may or should run",
            "ID RESOURCE SCORE: NODE",
            "location ID {resource|/pattern/|{ set }} [role=R] [resource-discovery=D]\n"
            "    {SCORE: NODE | rule [$id=…] [$role=…] [SCORE:] EXPRESSION …}\n\nExamples:\n"
            "    location web-on-1 web 100: node1\n"
            "    location db-not-alone db rule -inf: not_defined pingd or pingd lte 0\n"
            "    location night web rule 50: #uname eq node2 and date spec hours=0-6",
            example="location cache-office-hours cache rule 100: #uname eq node2 and date spec hours=9-17",
            crmsh="same",
        ),
        _statement(
            "colocation",
            "keep resources together or apart",
            "ID SCORE: A B…",
            "colocation ID SCORE: A[:role] B[:role] … [node-attribute=NAME]\n\nPlaces A on the node where B runs. ( "
            ") encloses a set whose members do not depend on each other.",
            aliases=("collocation",),
            example="colocation cache-apart -inf: cache web",
            crmsh="same",
        ),
        _statement(
            "order",
            "define the order in which resources start and stop",
            "ID [KIND:] FIRST THEN…",
            "order ID [Mandatory|Optional|Serialize:] A[:action] B[:action] … [symmetrical=true|false]\n\n"
            "( ) starts its members in parallel, [ ] needs only one of them.",
            example="order cache-last Optional: web cache",
            crmsh="same",
        ),
        _statement(
            "rsc_ticket",
            "bind resources to a site ticket",
            "ID TICKET: RESOURCE…",
            "rsc_ticket ID TICKET: resource[:role] … [loss-policy=stop|demote|fence|freeze]",
            example="rsc_ticket db-ticket ticket-b: db-clone:Promoted loss-policy=demote",
            crmsh="same",
        ),
    )


def _other_statements() -> tuple[Command, ...]:
    return (
        _statement("property", "set cluster options", "[ID:] NAME=VALUE…",
                   "property [ID:] [rule …] name=value …\nproperty NAME --help\n\nWithout arguments, lists the "
                   "names of all cluster options. `ra info cluster` describes them.",
                   "properties", explains="ra:property_help",
                   example="property no-quorum-policy=stop", crmsh="same"),
        _statement("rsc_defaults", "set defaults of resource meta attributes", "[ID:] NAME=VALUE…",
                   "rsc_defaults [ID:] [rule …] name=value …",
                   "rsc_defaults", ("rsc-defaults",), example="rsc_defaults resource-stickiness=200", crmsh="same"),
        _statement("op_defaults", "set defaults of operations", "[ID:] NAME=VALUE…",
                   "op_defaults [ID:] [rule …] name=value …",
                   "op_defaults", ("op-defaults",), example="op_defaults timeout=30s", crmsh="same"),
        _statement("node", "define a node or its attributes", "[ID:] NAME [attributes …] [utilization …]",
                   "node [ID:] NAME[:member|:remote] [description=…] [attributes name=value …] [utilization …]",
                   example="node node1 attributes rack=7", crmsh="same"),
        _statement("fencing_topology", "set the order in which fencing devices are tried",
                   "[NODE:] DEVICES…", "fencing_topology {NODE:|attr:NAME=VALUE|pattern:RE} dev[,dev] … …",
                   aliases=("fencing-topology",),
                   example="primitive cut stonith:fence_embedded\nfencing_topology node1: cut node2: cut",
                crmsh="same"),
        _statement("role", "define an ACL role", "ID read|write|deny …",
                   "role ID {read|write|deny} {xpath:…|ref:…|type:…|meta:RSC[:NAME]|params:RSC|property|node|cib …} …",
                   example="role operators write meta:web:target-role read cib", crmsh="same"),
        _statement("acl_target", "assign ACL roles to a user", "USER ROLE…", "acl_target USER role [role …]",
                   example="role readers read cib\nacl_target alice readers", crmsh="same"),
        _statement("acl_group", "assign ACL roles to a group of users", "GROUP ROLE…", "acl_group GROUP role …",
                   example="role readers read cib\nacl_group staff readers", crmsh="new"),
        _statement("user", "define a legacy ACL user (schemas before 2.0)", "ID role:ROLE…", "user ID role:R …",
                   example="schema pacemaker-1.2\nuser alice write meta:web:target-role\nrefresh force", crmsh="same"),
        _statement("tag", "define a tag that refers to several objects", "ID OBJECT…", "tag ID object [object …]",
                   example="tag fragile web cache", crmsh="same"),
        _statement("alert", "define an alert agent to notify of cluster events", "ID PATH [to RECIPIENT…]",
                   "alert ID PATH [attributes …] [meta …] [select …] [to RECIPIENT …]",
                   example="alert mail-us /usr/local/bin/mail-alert to admin@example.com", crmsh="same"),
        _statement("xml", "define a configuration object in raw XML", "XML",
                "xml '<rsc_order id=\"o1\" …/>'\n\nQuote the XML in the shell. In files no quotes are needed.",
                   example="xml '<rsc_order id=\"web-then-cache\" first=\"web\" then=\"cache\" "
                           "kind=\"Optional\"/>'", crmsh="same"),
        _statement("monitor", "add a monitor operation to a resource", "RESOURCE[:ROLE] INTERVAL[:TIMEOUT]",
                   "monitor RESOURCE[:role] interval[:timeout]", "monitor",
                   example="monitor cache 15s:20s", crmsh="same"),
        Command("ms", "configure.object_creation:define", "", (Argument("WORDS", optional=True, repeat=True),),
                aliases=("master",), hidden=True, statement=True, edits=True, crmsh="same"),
    )  # fmt: skip


def _commands() -> tuple[Command, ...]:
    return (
        Command("show", "configure.working_copy:show", "show the configuration", (_SPEC,),
                "show [xml] [SPEC…]\n\nSPEC: an id or glob, type:KIND, tag:TAG, related:ID, changed, obscure:GLOB;\n"
                "joined by `and` and `or`.\n\nExamples:\n    show type:primitive\n    show related:web\n"
                "    show changed", read_only=True, example="show related:web",
                crmsh="other: redacts all passwords, also in XML; `save` keeps them"),
        Command("edit", "configure.external_editor:edit", "edit configuration objects in your editor", (_SPEC,),
                "edit [xml] [SPEC…]\n\nOpens the objects in $EDITOR and applies your changes to the working copy. "
                "Removing a statement\ndeletes its object.", example="edit web", needs="terminal",
                crmsh="other: passwords are masked, and keep their values"),
        Command("verify", "configure.working_copy:verify",
                "check the configuration, with uncommitted changes, for errors", (),
                "verify\n\nChecks all objects as a commit would.", read_only=True, example="verify",
                crmsh="better: checks all objects, and gives the location of each error"),
        Command("diff", "configure.working_copy:diff", "show the uncommitted changes", (),
                "diff\n\nSame as: show changed.",
                example="set web.monitor.timeout 30s\ndiff",
                spares_cib=True,
                crmsh="new: `show changed` does the same"),
        Command("commit", "configure.working_copy:commit", "apply the pending changes to the cluster",
                (Argument("OPTION", "", ("force", "replace"), optional=True, repeat=True),),
                "commit [force] [replace] [--plan]\n\n--plan shows what the cluster would do, and changes nothing.\n"
                "force commits despite semantic errors. replace overwrites the whole configuration instead of\n"
                "merging.",
                changes=True, example="location web-elsewhere web inf: node2\ncommit --plan\ncommit",
                crmsh="better: preserves concurrent changes; --plan shows what the cluster would do",
                options=(_PLAN,)),
        Command("undo", "configure.working_copy:undo", "undo the last uncommitted change", (),
                "undo\n\nRepeat it to undo earlier changes, back to the configuration that was read from the "
                "cluster.", example="delete cache\nundo",
                spares_cib=True,
                crmsh="new"),
        Command("rollback", "configure.rollback:rollback", "revert your last committed configuration changes",
                (Argument("N|list", "changes", ("list",), optional=True),
                 Argument("OPTION", "", ("force",), optional=True, repeat=True)),
                "rollback [N] [force] [--plan]\nrollback list\n\nReverts your last N changes (default 1), including "
                "those made in the monitor or by commands such as\n`resource stop`. Later changes by other users "
                "are preserved. If one of them conflicts, both changes\nare shown and nothing is reverted.\n\nShows "
                "the plan first, and asks for confirmation at a terminal. A rollback is itself a change, so a\n"
                "second `rollback` reverts it.\n\n`rollback list` shows the last 50 changes that you made on this "
                "host. They are stored in\n$XDG_STATE_HOME/hashell/changes, by default "
                "~/.local/state/hashell/changes. Only you can read them,\nbecause they may contain passwords.",
                changes=True, example="delete cache\ncommit\nrollback list\nrollback", crmsh="new", options=(_PLAN,)),
        Command("graph", "configure.graphviz:graph", "draw the configuration with Graphviz",
                (Argument("dot", "", ("dot",), optional=True), Argument("FILE", "files", optional=True),
                 Argument("FORMAT", "", ("dot", "svg", "png", "pdf"), optional=True)),
                "graph [dot [FILE [FORMAT]]]\n\nWithout FILE, prints the dot source. Solid arrows are ordering "
                "constraints, dashed arrows\ncolocations, and dotted arrows location constraints.",
                example="graph dot", ignores_after=3, crmsh="other: opens no viewer, and has no `exportsettings`"),
        Command("rsctest", "configure.rsctest:rsctest", "test resources by calling their agents directly",
                (Argument("RESOURCE", "resources", repeat=True), Argument("NODE", "nodes", optional=True, repeat=True)),
                "rsctest RESOURCE… [NODE…]\n\nProbes the resources to check that they are stopped, starts and "
                "monitors them in the given order,\nthen stops them. Resources that the cluster is running are "
                "refused.",
                example="rsctest spare", needs="cluster", crmsh="same"),
        Command("refresh", "configure.working_copy:refresh",
                "discard pending changes and reload the configuration",
                (Argument("force", "", ("force",), optional=True),), "refresh [force]",
                example="delete cache\nrefresh force",
                spares_cib=True,
                crmsh="same"),
        Command("load", "configure.load_command:load", "load configuration from a file or URL",
                (Argument("xml", "load", optional=True), Argument("METHOD", "", ("update", "replace", "push")),
                 Argument("FILE", "files")),
                "load [xml] update|replace|push FILE|URL|-\n\nupdate adds and changes objects. replace first erases "
                "everything except the nodes. push is like\nupdate, but also deletes the objects that are not in "
                "the file. It keeps the nodes that the cluster\nhas seen, and all nodes if the file defines none.\n"
                "\nreplace and push reject an empty file and refuse to delete a running resource; use\n`configure "
                "delete --force` for that. Every method keeps a stop, standby, maintenance or ban, unless the file\n"
                "states another value.",
                example="load update web.crm",
                crmsh=
                    "better: an empty file is an error. If the file omits a running resource, `replace` changes "
                    "nothing, even with -F; crmsh adds the file's objects"),
        Command("save", "configure.working_copy:save", "write the configuration to a file",
                (Argument("WORDS", "specs", optional=True, repeat=True), Argument("FILE", "files")),
                "save [xml] [SPEC…] FILE\n\nThe file contains the passwords, so only you can read it.",
                example="save backup.crm", crmsh="same"),
    )  # fmt: skip


def _changes() -> tuple[Command, ...]:
    return (
        Command("delete", "configure.working_copy:delete",
                "delete resources, constraints or other configuration objects", (Argument("ID", "ids", repeat=True),),
                "delete [--force] ID…\n\nAlso deletes constraints and tags that would be left dangling. The members "
                "of a deleted group or\nclone are kept. Deleting a running primitive, clone or bundle requires "
                "--force; the commit then\nstops it first.", ("rm",), edits=True, example="delete cache",
                crmsh=
                    "better: also refuses a group or template if that would delete a running resource; --force "
                    "overrides", options=(_FORCE,)),
        Command("rename", "configure.working_copy:rename", "change the id of a configuration object",
                (Argument("OLD", "ids"), Argument("NEW")), "rename OLD NEW", ("ren",),
                edits=True, example="rename cache store",
                crmsh=
                    "better: also refuses a member of a running clone, because the cluster would start a second "
                    "instance; -F overrides"),
        Command("modgroup", "configure.working_copy:modgroup", "add or remove a member of a group",
                (Argument("GROUP", "groups"), Argument("add|remove", "", ("add", "remove")),
                 Argument("RESOURCE", "primitives"), Argument("after|before", "", ("after", "before"), optional=True),
                 Argument("MEMBER", "primitives", optional=True)),
                "modgroup GROUP add RESOURCE [after|before MEMBER]\nmodgroup GROUP remove RESOURCE",
                edits=True, example="modgroup site add cache after ip", crmsh="same"),
        Command("set", "configure.working_copy:set_value",
            "set one attribute of a configuration object or operation", (Argument("PATH"), Argument("VALUE")),
                "set ID.NAME VALUE\nset ID.OP.NAME VALUE\nset ID.OP.INTERVAL.NAME VALUE",
                edits=True, example="set web.monitor.timeout 30s",
                crmsh="same"),
        Command("filter", "configure.external_editor:filter_",
                "edit the configuration by piping it through a command",
                (Argument("COMMAND"), Argument("SPEC", "specs", optional=True, repeat=True)),
                'filter "COMMAND" [SPEC…]',
                example="filter \"sed s/timeout=20s/timeout=25s/\"",
                crmsh="better: a command that fails or prints nothing changes nothing"),
        Command("default-timeouts", "configure.working_copy:default_timeouts",
                "set operation timeouts to the values that the agents advise",
                (Argument("ID", "primitives", repeat=True),),
                "default-timeouts [--raise] ID…\n\nThis also lowers longer timeouts. With --raise, only the timeouts "
                "that `verify` finds too short are\nchanged: to the advice, or to twice the time that a slow start or "
                "stop has taken.", ("default_timeouts",),
                edits=True, example="default-timeouts web", crmsh="better: --raise never lowers a timeout",
                options=(_RAISE,)),
        Command("erase", "configure.working_copy:erase", "delete the whole configuration except the nodes",
                (Argument("nodes", "", ("nodes",), optional=True),),
                "erase [nodes|--force]\n\n`nodes` deletes only the nodes. Deleting running resources requires --force.",
                edits=True, example="erase --force\nproperty stonith-enabled=false",
                crmsh="better: --force also deletes running resources; the global option -F does not",
                options=(_FORCE,)),
        Command("schema", "configure.working_copy:schema", "show or change the schema version of the CIB",
                (Argument("NAME", "schemas", optional=True),), "schema [NAME]", example="schema", crmsh="same"),
        Command("upgrade", "configure.working_copy:upgrade", "upgrade the CIB to the newest schema",
                (Argument("force", "", ("force",), optional=True),), "upgrade force", example="upgrade force",
                crmsh="same"),
        Command("get_property", "configure.working_copy:get_property", "show the value of cluster options",
                (Argument("NAME", "properties", optional=True, repeat=True),),
                "get_property [-t] [NAME…]\n\nPrints the default if an option is not set. -t prints true or false. "
                "Without NAME, lists the names\nof all options.", ("get-property", "show_property"),
                read_only=True, example="get_property no-quorum-policy", crmsh="same",
                options=(Option("-t --true", "print the property's value as a boolean: true or false"),)),
        Command("validate-all", "configure.working_copy:validate_all",
                "validate a resource's parameters with its agent",
                (Argument("RESOURCE", "primitives"),), "validate-all RESOURCE", ("validate_all",),
                example="validate-all web", crmsh="same"),
        Command("ptest", "configure.working_copy:ptest", "simulate the effect of the pending changes",
                (Argument("WORD", "", ("nograph", "v", "scores", "utilization", "actions"), optional=True,
                          repeat=True),), "ptest [scores] [utilization] [actions]", ("simulate",),
                example="delete web-on-1\nptest actions", crmsh="same"),
    )  # fmt: skip


def configure_level() -> Level:
    return Level(
        "configure",
        "define resources, constraints and options",
        _commands() + _changes() + _resources() + _constraints() + _other_statements(),
        (
            LazyLevel("ra", "ra:ra_level"),
            LazyLevel("assist", "assist:assist_level"),
            LazyLevel("template", "script:template_level"),
            LazyLevel("cib", "cib:cib_level"),
            LazyLevel("cibstatus", "cibstatus:cibstatus_level"),
            LazyLevel("history", "history:history_level"),
        ),
        "Commands change a working copy. `diff` shows the changes and `commit` applies them to the cluster.\n"
        "Leaving the level also commits; the interactive shell asks first.\n"
        "`status`, `why` and `resource COMMAND` work here too. They act on the cluster, not on the working copy.",
        leave="configure.working_copy:leave",
        skill="administrator",
        borrowed=("status", "why", "resource"),
    )

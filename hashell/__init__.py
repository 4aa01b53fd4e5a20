"""hashell: a crmsh-style shell and monitor on a Corosync/Pacemaker-compatible cluster stack."""

import sys

if sys.platform != "linux":
    sys.exit("hashell runs on Linux only; elsewhere, use it in a virtual machine or a container")

# Without -P, `python -m hashell.…` puts the current directory first on sys.path, where another user could plant a
# module that root would run. argv[0] is "-m" while Python locates the module.
if sys.argv[:1] == ["-m"] and not sys.flags.safe_path and sys.path[0] != __file__.rpartition("/")[0].rpartition("/")[0]:
    del sys.path[0]

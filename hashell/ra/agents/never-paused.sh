#!/bin/sh
# A monitor script for VirtualDomain. It succeeds if the domain runs and no migration has paused it.
#
# libvirt pauses the source before the target may run. The agent reports a paused domain as running, and a domain that
# was resumed ("migration canceled") may be older than what the target has written to the disk.

name=$(sed -n 's|^[[:space:]]*<name>\(.*\)</name>[[:space:]]*$|\1|p' "$OCF_RESKEY_config")
state=$(LC_ALL=C virsh ${OCF_RESKEY_hypervisor:+"--connect=$OCF_RESKEY_hypervisor"} --quiet domstate --reason "$name" 2>&1)
case $state in
"running (booted)" | "running (migrated)" | "running (restored)" | "running (unpaused)") exit 0 ;;
esac
echo "$state"
exit 1

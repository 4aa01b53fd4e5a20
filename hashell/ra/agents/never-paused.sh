#!/bin/sh
# A monitor script for VirtualDomain, for a guest whose migration target was fenced. It ends that migration, and succeeds
# if the domain runs and no migration has paused it.
#
# libvirt pauses the source before the target may run. The agent reports a paused domain as running, and a domain that
# was resumed ("migration canceled") may be older than what the target has written to the disk.

name=$(sed -n 's|^[[:space:]]*<name>\(.*\)</name>[[:space:]]*$|\1|p' "$OCF_RESKEY_config")

run_virsh() {
    LC_ALL=C virsh ${OCF_RESKEY_hypervisor:+"--connect=$OCF_RESKEY_hypervisor"} --quiet "$@" "$name" 2>&1
}

# libvirt's job can outlive the interrupted virsh, and would make the next migration fail.
while :; do
    job=$(run_virsh domjobinfo)
    state=$(run_virsh domstate --reason)
    case $state in
    "running (booted)" | "running (migrated)" | "running (restored)" | "running (unpaused)") ;;
    *) echo "$state" && exit 1 ;;
    esac
    echo "$job" | grep -q '^Job type: *None' && exit 0
    run_virsh domjobabort >/dev/null
    sleep 0.2
done

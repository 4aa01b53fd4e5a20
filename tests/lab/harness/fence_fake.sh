#!/bin/sh
# A fence agent that switches nothing. It notes what it is asked in /tmp/fence.log, and fails where /tmp/fail.DEV.ACTION
# is. Its name says what its metadata is like: fence_scsi unfences on the target itself, fence_fabric from anywhere.
# It does not answer while /tmp/hold.DEV.ACTION is there. A reboot is one call, as with Pacemaker.
name=$(basename "$0")
while read -r line; do
    case $line in action=*) action=${line#action=} ;; dev=*) dev=${line#dev=} ;; nodename=*) node=${line#nodename=} ;; esac
done
if [ "$action" = metadata ]; then
    on='<action name="on"/>'; reboot='<action name="reboot"/>'
    case $name in
    fence_scsi) on='<action name="on" on_target="1" automatic="1"/>'; reboot= ;;
    fence_fabric) on='<action name="on" automatic="1"/>' ;;
    esac
    cat <<M
<?xml version="1.0"?><resource-agent name="$name" shortdesc="x"><longdesc>x</longdesc><parameters>
<parameter name="action"><content type="string" default="reboot"/></parameter>
<parameter name="port"><content type="string"/></parameter><parameter name="dev"><content type="string"/></parameter>
<parameter name="method"><content type="string" default="cycle"/></parameter>
<parameter name="hashell_device_kind"><content type="string" default="power"/></parameter>
</parameters><actions>$on<action name="off"/>$reboot<action name="status"/><action name="monitor"/>
<action name="metadata"/></actions></resource-agent>
M
    exit
fi
echo "${node:--} $dev $action" >>/tmp/fence.log
while [ -e "/tmp/hold.$dev.$action" ]; do sleep 0.1; done
[ ! -e "/tmp/fail.$dev.$action" ] || { echo "$dev is broken" >&2; exit 1; }

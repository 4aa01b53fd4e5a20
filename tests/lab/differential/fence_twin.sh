#!/bin/bash
# A fence agent that has the lab's power switch do its work. It sends the switch what it is given, on one line, and gets
# the code to return. Where the switch is stands in /etc/fence_twin. Its `method` keeps a reboot in one call, as
# with Pacemaker.
given=$(cat)
if [[ $given$* == *metadata* ]]; then
    cat <<M
<?xml version="1.0"?><resource-agent name="fence_twin" shortdesc="x"><longdesc>x</longdesc><parameters>
<parameter name="action"><content type="string" default="reboot"/></parameter>
<parameter name="plug"><content type="string"/></parameter><parameter name="dev"><content type="string"/></parameter>
<parameter name="method"><content type="string" default="cycle"/></parameter>
<parameter name="hashell_device_kind"><content type="string" default="power"/></parameter>
</parameters><actions><action name="on"/><action name="off"/><action name="reboot"/><action name="status"/>
<action name="list"/><action name="monitor"/><action name="metadata"/></actions></resource-agent>
M
    exit
fi
read -r address port </etc/fence_twin
exec 3<>"/dev/tcp/$address/$port"
tr '\n' ' ' <<<"$given" >&3
echo >&3
read -r code said <&3
echo "$said" >&2
exit "$code"

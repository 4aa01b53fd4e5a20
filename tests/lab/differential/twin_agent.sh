#!/bin/sh
# An agent that does nothing but keep a state, and notes in /var/log/twins every call with its variables. A file
# /run/twins/RESOURCE.ACTION has the code that the next such call returns, RESOURCE.ACTION.slow how long it takes.
log=/var/log/twins d=/run/twins me=$OCF_RESOURCE_INSTANCE
if [ "$1" = meta-data ]; then
    case $0 in *P) more='<action name="promote" timeout="20s"/><action name="demote" timeout="20s"/>' ;; *B) more= ;;
    *) more='<action name="reload-agent" timeout="20s"/>' ;; esac
    cat <<M
<?xml version="1.0"?><resource-agent name="x" version="1"><version>1.1</version><longdesc lang="en">x</longdesc>
<shortdesc lang="en">x</shortdesc><parameters>
<parameter name="shape" unique="1" unique-group="s"><longdesc>x</longdesc><content type="string"/></parameter>
<parameter name="color" reloadable="1"><longdesc>x</longdesc><content type="string" default="red"/></parameter>
<parameter name="secret" private="1"><longdesc>x</longdesc><content type="string"/></parameter>
<parameter name="score"><longdesc>x</longdesc><content type="string"/></parameter>
</parameters><actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/>$more
<action name="monitor" timeout="20s" interval="10s"/><action name="migrate_to" timeout="20s"/>
<action name="migrate_from" timeout="20s"/><action name="notify" timeout="20s"/>
<action name="meta-data" timeout="5s"/><action name="validate-all" timeout="20s"/></actions></resource-agent>
M
    exit
fi
mkdir -p $d
printf '%s\037%s\n' "${0##*/} $1" "$(env | grep '^OCF_' | LC_ALL=C sort | tr '\n' '\037')" >>$log
if [ -e "$d/$me.$1.slow" ]; then
    seconds=$(cat "$d/$me.$1.slow")
    rm "$d/$me.$1.slow"
    sleep "$seconds"
fi
if [ -e "$d/$me.$1" ]; then
    code=$(cat "$d/$me.$1")
    rm "$d/$me.$1"
    echo "ocf-exit-reason:told to return $code" >&2
    exit "$code"
fi
case $1 in
start | migrate_from | demote) echo 0 >"$d/$me" ;;
promote) echo 8 >"$d/$me" ;;
stop | migrate_to) rm -f "$d/$me" ;;
monitor) exit "$(cat "$d/$me" 2>/dev/null || echo 7)" ;;
esac
[ "$1" != start ] || [ -z "$OCF_RESKEY_score" ] || crm_attribute --promotion="$me" -v "$OCF_RESKEY_score"
exit 0

#!/bin/sh
# A fence agent that appends each call to /tmp/calls/CASE: the time, then its input lines, separated by tabs.
# Its metadata is the file PROGRAM.xml. The parameters `fails` and `hangs` list the actions that do so.
input=
while IFS= read -r line; do
    input="$input	$line"
    case $line in
    action=*) action=${line#*=} ;;
    case=*) id=${line#*=} ;;
    fails=*) fails=${line#*=} ;;
    hangs=*) hangs=${line#*=} ;;
    outlets=*) outlets=${line#*=} ;;
    nodename=*) node=${line#*=} ;;
    esac
done
case $action in
metadata) exec cat "$0.xml" ;;
monitor) exit 0 ;;
list) echo "$outlets"; exit 0 ;;
status) test "$node" = "$outlets"; exit ;;
esac
printf '%s%s\n' "$(date +%s.%N)" "$input" >>"/tmp/calls/$id"
case ,$hangs, in *,"$action",*) exec sleep 600 ;; esac
case ,$fails, in *,"$action",*) exit 1 ;; esac

#!/bin/sh
# Plugins of the STONITH library (package cluster-glue) as fence agents: options come as key=value lines on stdin, the
# option `plugin` names the plugin. Its parameters go through the environment, where other users cannot read them.
# The target is always `nodename`: for a plugin, `port` is a network port.
action=reboot
while IFS= read -r _line; do
    case ${_line%%=*} in
    plugin) plugin=${_line#*=} ;;
    action | option) action=${_line#*=} ;;
    *[!A-Za-z0-9_]* | '' | [0-9]* | PATH | IFS | LD_* | PYTHON*) ;;
    *) export "$_line" ;;
    esac
done
case $action in
metadata)
    # Add the actions that every plugin supports but does not advertise.
    stonith -t "$plugin" -m |
        sed 's|<actions>|&<action name="reboot"/><action name="off"/><action name="on"/><action name="list"/>|'
    ;;
list | hostlist) exec stonith -E -s -t "$plugin" -l ;;
status | stat | monitor) exec stonith -E -s -t "$plugin" -S ;;
reboot | reset) exec stonith -E -s -t "$plugin" -T reset "$nodename" ;;
on | off | poweron | poweroff) exec stonith -E -s -t "$plugin" -T "${action#power}" "$nodename" ;;
*) echo "plugins of the STONITH library do not know the action $action" >&2; exit 1 ;;
esac

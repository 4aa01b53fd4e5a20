# Shared by HealthCPU and HealthIOWait: where the processors spend their time. Sourced after _nodeattribute.sh.

# share FIELD: percentage of CPU time in a /proc/stat field over one second; 4 is idle, 5 is iowait. Fails if unknown.
share() {
	{ head -n 1 /proc/stat; sleep 1; head -n 1 /proc/stat; } | awk -v field="$1" '
		{ all = 0; for (i = 2; i <= 9; i++) all += $i; part = $(field + 1) }
		NR == 1 { all_before = all; part_before = part }
		END { if (all > all_before) print int(100 * (part - part_before) / (all - all_before)); else exit 1 }'
}

# health_agent AGENT ATTRIBUTE STATE ACTION: what both do, with their functions metadata, validate and colour
health_agent() {
	case "$4" in
	meta-data) metadata ;;
	start) validate && mark "$3" ;;
	stop) unmark "$3" ;;
	monitor)
		[ -e "$3" ] || return $NOT_RUNNING
		validate || return $?
		health=$(colour) || { reason "cannot measure the CPU time in /proc/stat"; return $DEGRADED; }
		attribute "$2" "$health" "$dampening"
		;;
	reload-agent | validate-all) validate ;;
	*) usage "$1" "$4" "start|stop|monitor|reload-agent|validate-all" ;;
	esac
}

health_actions() {
	end_metadata "start 10s" "stop 10s" 'monitor 10s interval="10s" start-delay="0s"' "reload-agent 20s" \
		"validate-all 10s"
}

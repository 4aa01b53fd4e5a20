# Shared by the agents that keep a node attribute: the parts of their metadata, messages, and calls of attrd_updater.
# Sourced, never run. An agent is running when its state file exists; files of an embedded node lie below HA_VARRUN.

# shellcheck disable=SC2034
OK=0 ERR=1 ARGS=2 UNIMPLEMENTED=3 PERM=4 INSTALLED=5 CONFIGURED=6 NOT_RUNNING=7 DEGRADED=190
run=${HA_VARRUN:-/var/run}
run=${run%/}
# Instances of an anonymous clone are one: `ping:0` is `ping`.
instance=${OCF_RESOURCE_INSTANCE:-default}
[ "$OCF_RESKEY_CRM_meta_globally_unique" = true ] || instance=${instance%%:*}
instance=$(printf %s "$instance" | tr / _)

# hashell's bundled tools.
tools=$(dirname -- "$0")/../../../agenttools/bin

reason() { echo "${OCF_EXIT_REASON_PREFIX:-ocf-exit-reason:}$*" >&2; }

# begin_metadata NAME SHORT LONG
begin_metadata() {
	cat <<END
<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="$1" version="1.0">
<version>1.1</version>
<longdesc lang="en">
$3
</longdesc>
<shortdesc lang="en">$2</shortdesc>
<parameters>
END
}

# parameter 'NAME [ATTRIBUTES]' TYPE DEFAULT SHORT LONG
parameter() {
	name=${1%% *} attributes=
	[ "$name" = "$1" ] || attributes=" ${1#* }"
	echo "<parameter name=\"$name\"$attributes>"
	echo "<longdesc lang=\"en\">$5</longdesc>"
	echo "<shortdesc lang=\"en\">$4</shortdesc>"
	echo "<content type=\"$2\" default=\"$3\"/>"
	echo "</parameter>"
}

# end_metadata 'NAME TIMEOUT [ATTRIBUTES]'...
end_metadata() {
	echo "</parameters>"
	echo "<actions>"
	for action in "$@" "meta-data 5s"; do
		rest=${action#* }
		timeout=${rest%% *} attributes=
		[ "$timeout" = "$rest" ] || attributes=" ${rest#* }"
		echo "<action name=\"${action%% *}\" timeout=\"$timeout\"$attributes/>"
	done
	echo "</actions>"
	echo "</resource-agent>"
}

# Terminates process `pid` and waits until `running` no longer finds it. After five seconds it counts as hung.
end_process() {
	kill "$pid"
	looks=0
	while running >/dev/null; do
		looks=$((looks + 1))
		[ "$looks" -ne 25 ] || kill -9 "$pid"
		sleep 0.2
	done
}

number() { case "$1" in "" | *[!0-9]*) return 1 ;; esac; }

# whole_number NAME VALUE: reject a parameter that is not a whole number
whole_number() {
	number "${2#-}" && return $OK
	reason "$1 must be a whole number, not '$2'"
	return $CONFIGURED
}

true_value() { case "$1" in 1 | [Yy] | [Yy][Ee][Ss] | [Tt][Rr][Uu][Ee] | [Oo][Nn]) return 0 ;; esac; return 1; }

# attribute NAME VALUE DAMPENING
attribute() {
	attrd_updater -n "$1" -B "$2" -d "$3" && return $OK
	reason "attribute $1 cannot be set to '$2'"
	return $ERR
}

# mark FILE [TEXT]: note that the resource runs
mark() {
	printf %s "${2-}" 2>/dev/null > "$1" && return $OK
	reason "state file '$1' cannot be written"
	return $PERM
}

unmark() {
	rm -f "$1" 2>/dev/null
	[ ! -e "$1" ] && return $OK
	reason "state file '$1' cannot be removed"
	return $ERR
}

# usage AGENT ACTION ACTIONS: the end of every agent's list of actions
usage() {
	echo "usage: $1 {$3|meta-data}" >&2
	case "$2" in usage | help) return $OK ;; esac
	return $UNIMPLEMENTED
}

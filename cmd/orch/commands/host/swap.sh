# Replaces the agent with one of the program $new, and goes back to $old if that does not come up. Without these two it keeps the program.
# It reloads the agent if the agent and its unit can do that, and otherwise restarts it.
# A unit of its own runs this script, so that it gets to its end without a connection. It needs nothing of the new program.
#
# It writes $result: a line with the outcome and the hundredths of a second for which no agent was up, and then what the new one logged.
#
# Times are in hundredths of a second, from the old agent's stop. Leases of tasks with copies run out after 30 seconds. A question to
# the agent may take two, so ten are left for going back.
stop_limit=600 up_limit=1800 back_limit=6000
reload_limit=1500 # after which orch reload gives up
trial=300 # how long the new agent has to stay up: most of its code first runs when it is ready

now() { read -r up _ </proc/uptime && echo $((${up%.*} * 100 + 1${up#*.} - 100)); }
passed() { [ $(($(now) - began)) -ge "$1" ]; }
property() { systemctl show orch.service -p "$1" | sed "s/^$1=//"; }
# A unit that the agent wants, such as the one that waits for the network, could take minutes.
job() { systemctl --no-block --job-mode=ignore-dependencies "$1" orch.service; }

# stop ends the agent, and kills it once the time $1 has passed. Tasks of the driver process are in the same unit, and go on.
stop() {
	job stop
	until case $(property ActiveState) in inactive | failed) ;; *) false ;; esac do
		pid=$(property MainPID)
		if passed "$1" && [ "$pid" != 0 ]; then kill -KILL "$pid"; fi
		! passed $(($1 + 500)) || break # the kernel does not let it go
		sleep 0.05
	done
	systemctl reset-failed orch.service 2>/dev/null
}

# start starts the agent, and asks it through the program $1 until it is up, ends, or the time $2 has passed. It sets $outcome,
# and $gap if the agent is up.
start() {
	job start
	first=0
	until passed "$2"; do
		pid=$(property MainPID)
		[ "$first" != 0 ] || first=$pid
		outcome=ended
		if [ "$pid" != "$first" ] || [ "$(property SubState)" = auto-restart ]; then return 1; fi
		if [ "$pid" = 0 ] && [ -z "$(systemctl list-jobs --no-legend orch.service)" ] && [ "$(property MainPID)" = 0 ]; then return 1; fi
		outcome=up
		case $(timeout -s KILL 2 "$1" nodes --format '{{if .Self}}{{.Status}}{{end}}' 2>/dev/null | tr -d '\n') in
		ready | draining | drained) [ "$(property ActiveState)" = active ] && gap=$(($(now) - began)) && return ;;
		esac
		sleep 0.2
	done
	outcome=late
	return 1
}

# lasts fails if the agent that start has found up ends during its trial.
lasts() {
	until passed $((gap + trial)); do
		sleep 0.2
		[ "$(property MainPID)" = "$first" ] || { outcome=ended && return 1; }
	done
}

# settle_old leaves in $old the program from before the last upgrade that has worked. $1 is the outcome of this one.
settle_old() {
	[ -n "$old" ] && [ -e "$old.before" ] || return 0
	if [ "$1" = unchanged ] || [ -n "$restored" ]; then mv -f "$old.before" "$old"; fi
	rm -f "$old.before"
}

# journal prints what matches the further arguments, from the start of the new agent up to the time $1.
journal() {
	end=$1
	shift
	journalctl "$@" --since "@$since" --until "@$end" --output cat --no-pager --quiet
}

# finish writes the result with the outcome $1, and the agent's log up to the time $2, if that is given.
finish() {
	settle_old "$1"
	echo "$1 $gap" | tee "$result.new"
	if [ -n "$2" ]; then
		log=$(journal "$2" _SYSTEMD_UNIT=orch.service)
		# Of a crash, the first lines say why.
		{ printf '%s\n' "$log" | grep -E -m 1 -A 5 '^(panic|fatal error): ' || printf '%s\n' "$log" | tail -n 6; } >>"$result.new"
		# Only systemd knows of a signal. An agent that was late has got it from this script.
		[ "$failure" = late ] || journal "$2" _PID=1 UNIT=orch.service | grep -m 1 'Main process exited' >>"$result.new"
	fi
	mv -f "$result.new" "$result"
	exit 0
}
clock() { date +%s.%6N; }

# log_end prints the time up to which the log is the new agent's. The journal dates a line when it reads it, which is late on a busy host.
log_end() {
	timeout 2 journalctl --sync >/dev/null 2>&1
	clock
}

# A unit file that 0.4.0 or earlier has written is still in use on some hosts. A drop-in adds what a reload needs.
drop_in=/etc/systemd/system/orch.service.d/orch-reload.conf
add_drop_in() {
	mkdir -p "${drop_in%/*}"
	printf '# Added by orch upgrade.\n[Service]\nExecReload=\nExecReload=%s reload %%n\nNotifyAccess=exec\n' "$orch" >"$drop_in"
	systemctl daemon-reload
}
remove_drop_in() {
	[ -e "$drop_in" ] || return 0
	rm -f "$drop_in"
	rmdir "${drop_in%/*}" 2>/dev/null
	systemctl daemon-reload
}

# replace has the agent of the new program come up. Its arguments and results are those of start.
replace() {
	if [ -S "$dir/reload/$agent.sock" ] && property ExecReload | grep -q ' reload orch.service ;'; then
		since=$(clock)
		if systemctl --job-mode=ignore-dependencies reload orch.service; then
			start "$@"
			return
		fi
		if ! property ExecReload | grep -q 'code=exited ; status=4'; then # else it has asked for a restart
			outcome=ended
			! passed $reload_limit || outcome=late
			return 1
		fi
	fi
	stop $stop_limit
	since=$(clock)
	start "$@"
}

gap=0 restored= added=
if [ -n "$new" ]; then mv -f "$new" "$orch" || finish unchanged; fi
if [ "$(property CanReload)" = no ]; then
	added=yes
	add_drop_in
fi
[ -n "$old" ] || up_limit=$back_limit # a program of a package has nothing to go back to, and gets more time
had_failed=$(ls "$dir/reload/failed" 2>/dev/null)
agent=$(property MainPID)
began=$(now)
if replace "${old:-$orch}" $up_limit && lasts; then
	finish up
fi

failure=$outcome
if [ -n "$old" ]; then
	ln -f "$old" "$new" && mv -f "$new" "$orch" && restored=yes # the old file keeps its name too, and a link needs no room on the disk
	if [ -n "$restored" ] && [ -z "$had_failed" ]; then rm -f "$dir/reload/failed"; fi # the program that has failed is gone
fi
[ -z "$added" ] || remove_drop_in
if [ "$(property MainPID)" = "$agent" ]; then # it has outlived a reload that failed
	failed=$(log_end)
	start "/proc/$agent/exe" $(($(now) - began + 800)) && finish "$failure" "$failed"
fi
[ -n "$old" ] || finish down "$(log_end)"
stop $(($(now) - began + 100)) # a second in which it can tell the other nodes to wait for it
failed=$(log_end)
start "$old" $back_limit && finish "$failure" "$failed"
finish down "$(log_end)"

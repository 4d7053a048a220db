#!/bin/sh
# Runs after an installation or upgrade. It enables and restarts nothing, and says what is left to do.
set -e

is_other() { [ -e "$1" ] && [ "$(readlink -f "$1")" != /usr/bin/orch ]; }
# A link in the place of a program leaves the unit as it is, with all its settings.
advise() { echo "  mv -n $1 $1.unpackaged && ln -s /usr/bin/orch $1$2"; }

runs=
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
	runs=$(systemctl show --property ExecStart orch | sed -n 's/.*{ path=\([^ ]*\) .*/\1/p' | tail -n 1)
	verb=restart # an agent of 0.4.0 has no such socket, and cannot be reloaded
	[ ! -S "/var/lib/orch/reload/$(systemctl show --property MainPID --value orch).sock" ] || verb=reload
	[ "$(systemctl show --property CanReload --value orch)" = yes ] || verb=restart
	if is_other "$runs"; then
		echo "orch: $(systemctl show --property FragmentPath --value orch) runs $runs instead of the packaged binary."
		if [ "${runs##*/}" = orch ]; then
			echo "To switch without changing settings or stopping tasks, run:"
			advise "$runs" " && systemctl $verb orch"
		else # it may be a wrapper, such as env
			echo "To switch, change the unit to run /usr/bin/orch with the same flags."
		fi
	elif systemctl is-active --quiet orch; then
		echo "orch: the agent runs the old binary until it is ${verb}ed."
		echo "Use orch upgrade, or run on one node at a time: systemctl $verb orch"
	else
		echo "orch: to make this host a node, run: systemctl enable --now orch"
	fi
fi
if [ "$runs" != /usr/local/bin/orch ] && is_other /usr/local/bin/orch; then
	echo "orch: /usr/local/bin/orch hides the packaged binary. To switch, run:"
	advise /usr/local/bin/orch ""
fi

#!/bin/sh
# Stops the agent before its program and unit are removed. Tasks go on, and settings and data stay.
set -e

# dpkg says "remove", and rpm how many versions will be left. All else is an upgrade.
case $1 in remove | 0) ;; *) exit 0 ;; esac
[ -d /run/systemd/system ] || exit 0
case $(systemctl show --property FragmentPath --value orch) in
/usr/lib/* | /lib/*) ;;
*) # a unit of the user's goes on, unless it runs the program of this package
	runs=$(systemctl show --property ExecStart orch | sed -n 's/.*{ path=\([^ ]*\) .*/\1/p' | tail -n 1)
	[ "$(readlink -f "$runs")" = /usr/bin/orch ] || exit 0
	;;
esac

if systemctl is-active --quiet orch; then
	echo "orch: stopping the agent. Its containers keep running, and /etc/orch/env and /var/lib/orch are kept."
	echo "The node is still a member of its cluster, and rejoins when the agent runs again."
fi
systemctl disable --now --quiet orch || true

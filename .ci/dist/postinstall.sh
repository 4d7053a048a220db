#!/bin/sh
# Runs after an installation or upgrade. It enables and restarts nothing, and says what is left to do.
set -e

other=
if [ -e /usr/local/bin/orch ] && [ "$(readlink -f /usr/local/bin/orch)" != /usr/bin/orch ]; then
	other=/usr/local/bin/orch
fi
own=/etc/systemd/system/orch.service

if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
	if [ -f $own ] && [ ! -L $own ]; then
		echo "orch: $own hides the unit of this package. To use the package's:"
		echo "  mv $own $own.old"
		[ -z "$other" ] || echo "  mv $other $other.old && hash -r"
		# The link that enables the unit still leads to the old file.
		echo "  systemctl reenable orch && systemctl restart orch"
		echo "Tasks go on meanwhile. If you have changed that unit, first repeat the changes with systemctl edit orch."
		exit 0
	elif systemctl is-active --quiet orch; then
		echo "orch: the agent runs the old program until it is restarted."
		echo "Do that on one machine after the other, with orch upgrade or systemctl restart orch."
	else
		echo "orch: to make this machine a node: systemctl enable --now orch"
	fi
fi
if [ -n "$other" ]; then
	echo "orch: $other hides the program of this package. To use the package's:"
	echo "  mv $other $other.old && hash -r"
fi

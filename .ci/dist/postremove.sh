#!/bin/sh
# Has systemd forget the unit.
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
fi

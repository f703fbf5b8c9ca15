#!/bin/sh
# Runs after an installation and after an upgrade. Starts nothing that did not run.
set -e
for unit in muster-server.service muster-agent.service; do
	if [ -f "/etc/systemd/system/$unit" ]; then
		echo "muster: /etc/systemd/system/$unit replaces the unit of this package; remove it if it was copied from examples/systemd" >&2
	fi
done
for file in /usr/local/bin/muster /usr/local/lib/systemd/system/muster-server.service /usr/local/lib/systemd/system/muster-agent.service; do
	if [ -f "$file" ]; then
		echo "muster: $file is used instead of this package's file; remove it, then run systemctl daemon-reload and restart muster" >&2
	fi
done
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	systemctl try-restart muster-server.service muster-agent.service ||
		echo "muster: not restarted; see systemctl status muster-server muster-agent" >&2
fi

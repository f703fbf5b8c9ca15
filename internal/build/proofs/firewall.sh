#!/usr/bin/env bash
# An hour of requests to published ports while the nodes' firewalls are reloaded every minute; `.ci/full` has a short form.
set -euo pipefail
go test ./internal/test/e2e -run='TestFirewall$' -count=1 -v -timeout=2h -firewall.for=1h -firewall.every=1m -firewall.beat=10s

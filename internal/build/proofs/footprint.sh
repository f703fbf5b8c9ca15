#!/usr/bin/env bash
# On an idle machine: 30 idle apps with server and agent use at most 2 % of a core, and with 50 apps all processes of
# muster have less than 350 MiB. Also prints the times of launches beside a bare systemd-nspawn.
set -euo pipefail
go test ./agent/nspawn -run='^$' -bench=Launch -benchtime=20x
go test ./internal/test/e2e -run='^TestFootprint$' -count=1 -v -timeout=20m -idle

#!/usr/bin/env bash
# The time from a fresh Debian with sshd to valid HTTPS, by the commands of docs/start. Aim: a minute.
set -euo pipefail
internal/build/setup.sh full mmdebstrap openssh-client
go test ./internal/test/e2e -run='^TestLaptop$' -count=1 -v -timeout=30m -idle

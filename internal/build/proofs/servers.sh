#!/usr/bin/env bash
# Three servers lose their leader 100 times under 64 writers and 50 agents. They lose the leader of the built-in
# NATS cluster 24 times. Servers join a log of 100,000 changes under load, and a feed of 10,000 entries. The limits in
# seconds need an idle machine.
set -euo pipefail
PATH=$PATH:/usr/sbin
go test ./internal/test/e2e -run='^TestServers_' -count=1 -v -timeout=1h -parallel=1 -servers.whole
go test ./server -run='^TestSeveralFeeds_MoveAFullStream$' -count=1 -v -feed.entries=10000

#!/usr/bin/env bash
# Behind each proxy of docs/reference/http.md: the playground, and a watch, a command and an upload that are silent for 150 s.
set -euo pipefail
go test ./internal/test/proxytest -run='TestQuietConnections$|TestPlayground$' -count=1 -v -parallel=4 -timeout=20m \
	-quiet=150s -playground='nginx Caddy Traefik HAProxy'

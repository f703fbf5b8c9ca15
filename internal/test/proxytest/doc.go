// Package proxytest tests commands and the playground through real nginx, Caddy, Traefik and HAProxy, with the
// configurations of docs/reference/http.md. Server and agent are real.
// Instances exist in memory only, so it needs no root.
package proxytest

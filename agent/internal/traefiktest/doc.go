// Package traefiktest compares the ingress with a real Traefik. Both get the same labels: Traefik from a mock of
// Docker's API, the ingress through a Compose file and a registry. The package has only tests.
package traefiktest

// Package testhost boots a host with systemd for tests: a Debian system in a container, built from packages that are
// installed on this machine, with its own network and cgroups.
//
// Boot returns once systemd is up, which takes a few seconds. When the test ends, everything inside is killed and the
// host is removed. Hosts of tests that were killed are removed by the next Boot. The package needs root and the
// packages that internal/build/setup.sh installs.
//
// By default systemd enforces resource limits inside the host. With Options.ReadOnlyGroups it ignores them, as systemd
// in a container normally does. Pure cgroup v2 is NOT available, because the machine's kernel has one cgroup layout for
// all containers; see internal/build/v2.
package testhost

// Package systemdconn calls the host's systemd over D-Bus, for the driver and the supervisors. Each call has its own
// connection and a time limit, and is not retried.
package systemdconn

// Package machine has what the driver and the supervisors both use: the records and locks of machines and of their
// processes, the ways to enter a machine and start a process there, and the cleanup after an end.
//
// A supervisor outlives an upgrade of the agent, so another version of muster may read each record. Package nspawn
// lists the files. Callers coordinate by the machine's lock.
package machine

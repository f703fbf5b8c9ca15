// Package pid1 is the protocol between supervisors and muster-init, which is process 1 of instances that do not boot.
// The program is in init, and its committed binaries are in program.
//
// muster-init accepts connections on the SEQPACKET socket that is its standard input. One connection starts one
// process:
//
//  1. muster-init sends Hello.
//  2. The supervisor sends a Request, with these descriptors: the Order as a file, one end of a socket pair, and the
//     standard descriptors that Request.Files names. For a caller's entrypoint, those of an InputHold follow.
//  3. muster-init forks a starter, which sends Waiting on the pair. The kernel adds its PID on the host.
//  4. The supervisor moves the starter into a cgroup, and sends Proceed.
//  5. The starter executes the program, which closes the pair, or sends the number of an error.
//  6. muster-init sends an Exit when it has reaped the process and copied its output.
//
// An instance keeps its muster-init while the agent is upgraded, so supervisors must go on speaking every version that
// Hello has ever named.
package pid1

// Package supervisor is the code of the processes that the driver starts as `muster shim`: the supervisors of machines
// and of services, which outlive the agent, and the short ones that run a command or install an artifact.
//
// A supervisor prepares and starts its payload, waits as muster-shim (see package shim), and records the end. It knows
// the driver only through the records of package machine and its inherited descriptors. The driver uses only the verbs
// and messages of this package.
package supervisor

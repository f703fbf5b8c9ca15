// Package shim supervises a running instance or service: it records and limits the log, enforces leases, lifetimes
// and pauses, and waits for the end. The program muster-shim in the folder supervisor does only that, in a fraction of
// muster's memory. Its committed binaries are in program.
//
// A supervisor is one process that runs two programs in turn, and keeps its PID, its children and its lock:
//
//  1. muster starts the payload, and executes muster-shim with a Plan.
//  2. muster-shim calls Watch, stores the Outcome, and executes the same file of muster again.
//  3. muster records the end and cleans up. If it fails to, the agent does so from the stored Outcome.
//
// The format of a Plan may change, because muster brings its own muster-shim. That of an Outcome must stay readable.
// The package must not import model, or each change of the API would change the binaries.
package shim

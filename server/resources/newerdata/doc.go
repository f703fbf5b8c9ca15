// Package newerdata finds the apps whose data a failed update may have changed, and says how to get back.
//
// A rollback returns to the previous code, but leaves the data as it is. If the new code has run a migration, the
// previous code may then fail on that data. The explanation of an app and the trace of a domain both warn of this, and
// take their words from here. The package only reads a view.
package newerdata

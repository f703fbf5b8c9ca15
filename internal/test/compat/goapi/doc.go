// Package goapi compares the Go API of a module with that of an earlier release.
//
// The baseline is Go source without function bodies, one file for each package, written by Module.WriteBaseline. It
// contains the exported names of all packages outside internal/ and the types that they refer to, also internal ones:
// a program can call the methods of a type that it can't import. Generated code is included in the packages for users,
// and elsewhere only where handwritten code exports it through an alias.
//
// Breaks compares with golang.org/x/exp/apidiff. Unlike apidiff, it allows a type to move to another package if its old
// name remains as an alias. Additions reports what the next release would promise too.
package goapi

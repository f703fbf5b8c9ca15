// Package goapi compares the Go API of a module with that of an earlier release.
//
// The baseline is Go source without function bodies, one file for each package, written by Module.WriteBaseline. It
// contains the exported names of all packages outside internal/ and the types that they refer to. Generated code is
// included only where handwritten code exports it through an alias.
//
// Breaks compares with golang.org/x/exp/apidiff. Unlike apidiff, it allows a type to move to another package if its old
// name remains as an alias.
package goapi

//go:build linux && !client

package main

// This file makes SQLite flush its files with fdatasync instead of fsync. Both calls wait until the data and the size of
// a file are on the disk. fsync also waits for the file's modification time, which SQLite never reads. On ext4, that
// costs a second flush of the disk for most commits.
//
// SQLite does the same if it is compiled with -DHAVE_FDATASYNC. But only the environment can pass that flag to the
// driver's package, so a plain `go install` would lack it. Here the linker redirects the calls, however muster is built.
// It redirects those of all C code in a program, which is why this file is not in a package that others can import.
// Go's own File.Sync makes the system call directly, and is not affected.

/*
#cgo LDFLAGS: -Wl,--wrap=fsync
#include <unistd.h>

int __wrap_fsync(int fd) { return fdatasync(fd); }
*/
import "C"

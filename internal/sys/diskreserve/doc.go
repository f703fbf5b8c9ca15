// Package diskreserve measures free disk space, and has the margins that work must leave. It also holds space back, so
// that server and agent can still write after an app has filled the disk.
//
// The reserve of a directory is its subdirectory "reserve". It has empty files with allocated blocks, so it holds inodes
// too, nothing is written to create it, and a copy takes no space. It is spent in small parts, because an app that keeps
// writing takes whatever becomes free. There is none in memory (tmpfs), or where fallocate is not supported.
//
// The functions have no state beside these files, and may be called concurrently.
//
// Quotas would need mount options that most machines lack. Stopping the largest app would often hit the database
// instead of the cause.
package diskreserve

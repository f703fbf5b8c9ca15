// Package datadir keeps the server's data directory usable: it checks that the directory can be written, holds disk
// space back, and gives the files that root creates to the directory's owner.
package datadir

// Package reflink copies a directory tree by reflinks: the copies share the blocks of the originals until these are
// overwritten. XFS and Btrfs can do that.
//
// A Copy can be updated, which looks at each file but clones only the changed ones. After an update during which
// nothing was written, the copy equals the original: content, owners, modes, times of modification, extended attributes
// and hard links. Sockets are left out. No symbolic link is followed, also if one replaces a directory meanwhile.
//
// The package does NOT stop writers, and never falls back to copying bytes by itself: NewPlain is for other file
// systems.
//
// Snapshots of Btrfs, ZFS or LVM would each need another layout of the volumes, and cp --reflink can neither update a
// copy nor safely walk a tree that is being written.
package reflink

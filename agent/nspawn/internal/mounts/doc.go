// Package mounts decides where the mounts of a machine go, and keeps systemd-nspawn inside the machine's root.
//
// An image, a root and a volume are untrusted, and so are their symbolic links. systemd-nspawn joins some paths as text
// before it changes its root, and sorts mounts by their unresolved paths. So it gets a root in which none of those
// paths leads outside, and only targets without links, in places that nobody else can change. A mount below another is
// attached to that one by descriptor beforehand. systemd-nspawn then mounts the whole tree, and a user namespace locks
// its read-only flags.
//
// It does not keep others from renaming or deleting a mount point in a volume that they share.
package mounts

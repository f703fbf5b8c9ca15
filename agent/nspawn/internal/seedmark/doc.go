// Package seedmark remembers the files that a volume has got from an image, and deletes them for another image if the
// volume has nothing else.
//
// An entry counts as unchanged while its name, inode, mode, size and time of modification are. Owners do NOT count,
// because the node and many entrypoints change them. Without a readable mark, nothing is deleted. The caller keeps all
// writers away during a call.
package seedmark

// Package volumecopy copies a volume to another node in passes, of which only the last needs the volume to be unused.
//
// A Copy asks a Source for the list of files, and then for the blocks that differ from its own. It skips a file only if
// inode, size and times prove that it is unchanged. It keeps owners, modes, times, hard and symbolic links, holes,
// special files and extended attributes, but not the flags of chattr or SELinux labels. Neither side follows a symbolic
// link. Both may restart at any time: the next pass then compares all blocks, and sends none twice.
//
// rsync would need a package on each node and an unbroken connection, and trusts size and modification time alone.
package volumecopy

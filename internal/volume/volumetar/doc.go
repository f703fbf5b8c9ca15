// Package volumetar converts between a directory and a tar stream, for the import and export of volumes.
//
// It keeps owners, modes, times, symbolic and hard links, pipes, holes and extended attributes, also those of the top
// directory. It never leaves that directory, and refuses a stream that lacks its end. Unlike package archive, which
// reads images, it has no limits but the room on the disk. It does NOT copy devices or sockets, and sends holes as
// zeros.
//
// The whiteouts of overlayfs are the exception: these character devices 0:0 open no hardware, and without them the
// deleted files of Docker's layers would return. Opaque directories are marked by extended attributes.
package volumetar

// Package upload packs directories for muster service deploy --upload, and stores uploads on the server by their
// SHA-256 checksum.
//
// Directories with the same names, contents, links and executable bits give the same bytes. A stored upload is complete
// and durable. The package does NOT unpack uploads, which a node does inside the instance, and does NOT know which
// uploads are in use.
//
// A mount is the content of one --mount-file. It keeps modes and owners, and is stored under an id instead of its
// checksum; see MountKey.
//
// Directories are not compressed, because the checksum would depend on the compressor's version. .gitignore is not
// obeyed, because it usually lists the build output that is to be deployed.
package upload

// Package transfer receives, sends and maintains the server's large files: images, uploads and mounted files. It also
// relays the copies of volumes between nodes.
//
// A transfer ends when its access key becomes invalid or the server stops. A file is replicated before its upload is
// acknowledged. The package does NOT authenticate callers: the server's routes do.
package transfer

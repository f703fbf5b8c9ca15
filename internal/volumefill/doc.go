// Package volumefill keeps a local file or directory in a volume that a service may write to.
//
// A client describes the source in a manifest, and uploads the content that the last manifest lacks. A node compares
// three states of each entry: the manifest of the release, the last fill, and the volume. It writes an entry only if
// the volume still has it as the last fill left it. The record of that fill is in the volume, beside the files, so it
// travels with backups and moves.
//
// The package does NOT copy changes back, does NOT delete what is deleted locally, and does NOT keep hard links or
// extended attributes.
package volumefill

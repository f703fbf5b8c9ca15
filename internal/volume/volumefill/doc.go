// Package volumefill keeps a local file or directory in a volume that services may write to.
//
// A client describes the source in a manifest, and uploads the content that the volume lacks. One function, judge,
// compares three states: the manifest, the record of the last fill, and the live files. Clients call it for a plan, and
// the node calls it again before it writes. A fill is applied whole or not at all, also across a crash, and what it
// replaces or removes is kept. Record and kept files are in the volume, so they travel with backups and moves.
//
// The package does NOT copy changes back. It removes what is deleted locally only as Options say, and the journal of a
// database that it replaces.
//
// A source is judged as a whole because the files of a database belong together: a merge could put a new app.db beside
// an old app.db-wal. A missing local file is often no deletion, because a fresh clone lacks all that git ignores.
package volumefill

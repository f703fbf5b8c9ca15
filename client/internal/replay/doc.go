// Package replay lets a stream be read several times from its beginning.
//
// A stream without random access is copied to a temporary file while it is read. That is best effort: without room for
// the copy, the stream can still be read once.
package replay

// Package versions applies, rolls back and removes whole projects, each in one commit, and keeps their status. It
// starts no replica: package apps rolls each app out when its dependencies are met.
//
// Only a difference from the live version needs a confirmation, because untracked files are normal on a server. Values
// from checkouts are stored as keyed checksums, so a reader cannot test guesses.
package versions

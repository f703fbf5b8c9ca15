// Package versions applies, rolls back and removes whole projects, each in one commit, and keeps their status. It
// starts no replica: package apps rolls each app out when its dependencies are met.
package versions

// Package composefile reads Compose files with compose-go, and says where each key is written.
//
// It limits the size of what it reads, reports problems by file and line, and keeps the values of variables out of
// its messages. For a Source without Dir, it opens no file. It never reads the environment of the process for
// substitution. What the keys mean to muster is the subject of package compose.
package composefile

// Package confine keeps a DEPLOYER key within its project. It judges results and not requests: all objects that a commit
// changes, and the whole resolved release of whatever would run, whichever operation led there. A kind of object that it
// does not know is refused. It limits neither what a project consumes nor where its apps connect.
//
// Its tests are in the packages apps and server.
package confine

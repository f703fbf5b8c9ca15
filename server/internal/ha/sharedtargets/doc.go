// Package sharedtargets tests that all servers reach the same backup destinations. A directory of the same name on each
// machine looks like one destination, but a new leader would lack the backups in it. So the leader's Tester writes a
// marker file to each destination, and the Reader of each other server looks for that file.
package sharedtargets

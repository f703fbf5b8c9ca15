// Package reporting builds what a report says about the machines of a node, and keeps a report within the server's
// limits. Package agent decides when to send one.
package reporting

// Package readme has the one end-to-end test of make test. It is apart from package e2e, which takes longer to compile
// than this test takes to run.
package readme

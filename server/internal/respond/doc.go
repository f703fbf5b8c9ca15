// Package respond writes the responses of the server's HTTP routes beside GraphQL: results, errors and the answers to
// probes. An error has the body of a GraphQL error, so that clients read all errors in one way.
package respond

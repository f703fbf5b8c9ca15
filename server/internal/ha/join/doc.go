// Package join lets a new server join a cluster. An Applicant sends a Request with its token to any server, which it
// recognises by the token's pin. The leader checks the request, and its Answer has the membership and the keys of the
// cluster.
package join

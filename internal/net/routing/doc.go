// Package routing has what the ingress of a node needs beside the directory: the routes and the certificate of each
// host name. The server derives the table from its state and sends updates to the nodes that take part.
//
// Updates contain private keys and password hashes: store them only for their owner, and never log them. They travel
// as JSON between different versions, so a field may be added but must never change its type.
//
// In JSON, a route with rules allows no address in the field that all versions read. An older ingress, which would
// ignore the rules, therefore refuses its requests.
package routing

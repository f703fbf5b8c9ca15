// Package proxy is the reverse proxy of the ingress. It serves the routes and certificates of a table on listeners
// that it is given, and knows neither the agent nor the disk.
//
// A change of the table closes no connection of a client. A request is sent a second time only if no replica has
// received it, or if it is a GET, HEAD or OPTIONS without a body. While an app has no replica that accepts
// connections, its requests wait, within limits of time and number. A request that has waited is admitted again by the
// present table before it is sent (admission.go).
//
// Apps disagree on what a path such as /a%5cb/../admin means, so a request must pass the guards of every possible
// reading. The path is forwarded unchanged, because apps depend on %2F, // and semicolons. Forward authentication calls
// only apps of the cluster: an arbitrary URL would expose the node's private networks.
package proxy

// Package proxy is the reverse proxy of the ingress. It serves the routes and certificates of a table on listeners
// that it is given, and knows neither the agent nor the disk.
//
// A change of the table closes no connection of a client. A request is sent a second time only if no replica has
// received it, or if it is a GET, HEAD or OPTIONS without a body. While an app has no replica that accepts
// connections, its requests wait, within limits of time and number.
package proxy

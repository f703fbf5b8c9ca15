// Package outage decides whether the visitors of a route are served.
//
// It has two kinds of evidence. After a failed or slow request, it probes the route's front page on each replica until
// that works. It also remembers which addresses have worked, and reports when nearly all requests to these fail for a
// minute. Anybody can send a request that has never worked, so such a request proves nothing by itself.
//
// The memory of a route is bounded. The package never repeats a visitor's request, and sends nothing while requests
// succeed or none arrive.
//
// A plain error rate would let any scanner raise an alert. Addresses are stored as hashes, because paths can contain
// secrets.
package outage

// Package outage decides whether the visitors of a route are served.
//
// It has two kinds of evidence. After a failed or slow request, it probes the route's front page on each replica until
// that works. It also remembers which addresses have worked, and reports when nearly all requests to these fail for a
// minute, or all requests to five of their paths. Anybody can send a request that has never worked, so such a request
// proves nothing by itself. 403 and 404 count only while no page at all is served.
//
// Visits that get 400, 421 or only redirects are no evidence, and prompt a probe. Its rejection counts if the front
// page has worked for an earlier probe, so a route gets one probe after its first success.
//
// The memory of a route is bounded. The package never repeats a visitor's request, and sends nothing while none arrive.
//
// A plain error rate would let any scanner raise an alert. Addresses are stored as hashes, because paths can contain
// secrets.
package outage

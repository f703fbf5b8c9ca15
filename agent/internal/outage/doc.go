// Package outage decides whether the visitors of a route are served.
//
// A failed or slow request of a visitor only starts an examination, because anybody can send one. The monitor then
// requests the route's front page from the replicas until it works, so an outage also ends without visitors. It never
// repeats a visitor's request, and sends nothing while requests succeed or none arrive.
package outage

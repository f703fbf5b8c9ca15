// Package inspect answers questions about the whole cluster: its health, why an object is as it is, the overview,
// the lists that filter by severity, and the change log. It also collects the facts of the other areas for the packages
// problems, uptime and subscriptions, so it is the last area of the core.
//
// Most queries only gather facts and pass them to package explain. The area knows nodes, instances, services and
// volumes. Other kinds appear in its answers once it has an [explain.Judge] for them.
package inspect

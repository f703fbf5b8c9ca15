// Package metrics serves the metrics of a server for Prometheus. It stores nothing, and reads each value from its
// source at each scrape. internal/build/reference writes the table in the manual from the declarations here.
package metrics

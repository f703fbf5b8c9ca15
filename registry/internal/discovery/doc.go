// Package discovery decides which services are in the discovery feed, publishes their entries, and answers lookups.
package discovery

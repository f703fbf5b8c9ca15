// Package externaluse finds the external services that apps use.
//
// An app uses an external service if the plain environment variables of its release have that service's whole feed
// name, or its address and port. The port may be in another variable, or absent if only one service has that address.
//
// The package reads no secrets, files or images, so it can miss a use. It only reads a view.
package externaluse

// Package externaluse finds the external services that apps use.
//
// If an app's database runs outside the cluster and goes down, the app's errors say nothing about its version or its
// backups. Nobody declares such a dependency, so this package infers it: an app uses an external service if an
// environment variable of its release points to that service, by a full feed name or by address and port. A separate
// variable for the port counts too, and an address that belongs to a single service needs no port.
//
// An app often knows its own URL, as in BASE_URL=https://shop.example, and an external service may monitor that URL.
// That service fails because the app does, so it never counts as a use.
//
// Variables that are stored with `muster project env set` count too. Their values are secret, so a use that only they
// reveal is named by the id of its service.
//
// The package reads no other secrets, and no files or images, so it can miss a use. It only reads a view.
package externaluse

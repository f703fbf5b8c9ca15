// Package steps decides the next action on each disk of a node: launch, relaunch, stop or remove. It compares the
// assignment of an instance with its machines, and performs nothing.
package steps

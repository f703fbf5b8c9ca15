// Package plainjson reads ordinary JSON without reflection, for the shortcuts. Whatever it accepts is valid JSON, and
// has the value that a general decoder gives it. It also refuses some valid texts, and never says why: the caller then
// uses a general decoder.
package plainjson

// Package httpguard keeps web pages from misusing the server through a visitor's browser. It refuses unknown host
// names, which prevents DNS rebinding, refuses changes that pages of other origins request, and sets the security
// headers. It does not read access keys.
package httpguard

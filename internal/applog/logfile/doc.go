// Package logfile writes and trims the files of package applog. It is a part of muster-shim, and therefore imports only
// the standard library.
package logfile

// Package imageupload sends an image to the server from a file, a directory, a URL or standard input. It leaves out the
// layers that the server has.
package imageupload

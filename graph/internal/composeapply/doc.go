// Package composeapply does on the server what muster up does in a directory that has only compose.yaml and .env.
//
// Both files are texts of a request. It reads no file and no environment variable of the server's machine, and
// builds no image.
package composeapply

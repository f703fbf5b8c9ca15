// Package hidden reads keys and passwords from the terminal without showing them.
package hidden

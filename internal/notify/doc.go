// Package notify has the messages of alerts and their addresses. The registry writes them, and package sender delivers
// them.
package notify

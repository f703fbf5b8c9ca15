// Package exec relays commands, forwarded ports and transfers of volumes between a caller and an agent, over one
// WebSocket each. A session ends when the access key of either side becomes invalid. The handlers expect requests that
// are already authenticated.
package exec

// Package keyname names the caller's access key in a refusal.
//
// Subscribers with equal rights share one execution of a subscription, and all of them get its errors. The principal of
// that execution has no name, so that no subscriber learns the name of another's key.
package keyname

// Of returns "the key NAME", or "this key" if the name is empty.
func Of(name string) string {
	if name == "" {
		return "this key"
	}
	return "the key " + name
}

// WithID returns "the key ID (NAME)", or the same as Of if the id is empty.
func WithID(id, name string) string {
	if id == "" {
		return Of(name)
	}
	return "the key " + id + " (" + name + ")"
}

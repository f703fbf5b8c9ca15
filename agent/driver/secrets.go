package driver

// Secrets is the optional ability to mount Spec.Runtime.SecretMounts. Their values are written to no disk.
type Secrets interface {
	// SetSecrets provides the values for the next launch of a machine, by id. nil discards them.
	SetSecrets(machine string, values map[string][]byte)
}

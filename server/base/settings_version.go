package base

import (
	"crypto/sha256"
	"encoding/hex"
)

// SettingsVersion returns the version of an object's settings, which an update can require with ifVersion.
//
// The revision of an object would not do, because each report of an agent changes it. So the version is a hash of the
// settings alone. It needs no stored field, and is the same on all servers and after a restart.
func SettingsVersion(settings ...any) string {
	sum := sha256.Sum256(CanonicalInput(settings))
	return hex.EncodeToString(sum[:12])
}

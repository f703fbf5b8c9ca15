package notify

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
)

// KeyPrefix precedes the base64 of a signing key.
const KeyPrefix = "whsec_"

// ErrRejected marks a refusal that may concern only this message.
var ErrRejected = errors.New("it rejects the message")

// Address says where messages go. Both fields are secret.
type Address struct {
	URL        string `json:"url"`
	SigningKey string `json:"signingKey,omitempty"`
}

// IsHTTP reports whether URLs of a scheme get signed JSON.
func IsHTTP(scheme string) bool { return scheme == "http" || scheme == "https" }

// NewSigningKey returns a random key in the format of Standard Webhooks.
func NewSigningKey() string {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	return KeyPrefix + base64.StdEncoding.EncodeToString(key)
}

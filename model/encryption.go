package model

import "time"

// EncryptionStatus says what the servers store encrypted.
type EncryptionStatus string

// The statuses of encryption at rest.
const (
	EncryptionSecretsOnly EncryptionStatus = "SECRETS_ONLY"
	EncryptionIncomplete  EncryptionStatus = "INCOMPLETE" // on, but files may still have remains of plain values
	EncryptionOn          EncryptionStatus = "ON"
)

// Encryption is the state of encryption at rest.
type Encryption struct {
	Status  EncryptionStatus `json:"status"`
	Since   *time.Time       `json:"since"`   // when it was turned on
	KeyID   string           `json:"keyId"`   // empty: nothing is encrypted yet
	KeyFile string           `json:"keyFile"` // on the leader
}

// EnableEncryptionPayload is the result of turning encryption on.
type EnableEncryptionPayload struct {
	Encryption *Encryption `json:"encryption"`
	// Copies names the earlier copies of the database that were found. They still have plain values.
	Copies   []string `json:"copies"`
	Revision int64    `json:"revision"`
}

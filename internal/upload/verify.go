package upload

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
)

// Verify returns an error unless a file of a Store has the checksum that is its name. It accepts any content for other
// names.
func Verify(name string, content io.Reader) error {
	if !isChecksum(name) {
		return nil
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, content); err != nil {
		return err
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != name {
		return fmt.Errorf("its content has the checksum %s", got)
	}
	return nil
}

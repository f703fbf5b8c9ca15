package backup

import (
	"encoding/hex"
	"io"

	"filippo.io/age"
	"golang.org/x/crypto/scrypt"

	"github.com/muster-cloud/muster/model"
)

// keyWork is the logarithm of scrypt's cost for the key of a cluster. It takes 32 MiB, as restic does for the same key.
// The default of age would take 256 MiB of the server's memory.
const keyWork = 15

// Cipher says how a backup and the files in its pool are encrypted. The zero value encrypts nothing.
type Cipher struct {
	Backup, Files Recipients
	// Passphrase opens the files; empty: they have the recipients of the backup.
	Passphrase string
	// Salt is for ObjectName.
	Salt string
}

// CipherForKey encrypts backups with a key as the passphrase of age. Files get a passphrase that is derived from it
// once, so that each costs no further run of scrypt.
func CipherForKey(key, cluster string) (Cipher, error) {
	derived, err := scrypt.Key([]byte(key), []byte("muster files "+cluster), 1<<keyWork, 8, 1, 32)
	if err != nil {
		return Cipher{}, err
	}
	c := Cipher{Passphrase: hex.EncodeToString(derived)}
	c.Salt = c.Passphrase
	if c.Backup, err = ForKey(key); err != nil {
		return c, err
	}
	c.Files, err = withWork(c.Passphrase, 1)
	return c, err
}

// ForKey returns the recipient that knows the backup key of a cluster. The key is the passphrase of age.
func ForKey(key string) (Recipients, error) { return withWork(key, keyWork) }

func withWork(passphrase string, work int) (Recipients, error) {
	r, err := age.NewScryptRecipient(passphrase)
	if err != nil {
		return nil, err
	}
	r.SetWorkFactor(work)
	return Recipients{r}, nil
}

// DecryptWithKey is Decrypt for a backup that must be encrypted with a key.
func DecryptWithKey(from io.Reader, key string) (io.Reader, error) {
	plain, err := Decrypt(from, nil, key)
	if _, encrypted := plain.(decrypted); err == nil && !encrypted {
		return nil, model.Errorf(model.Invalid, "the backup is damaged, or was not written with a key")
	}
	return plain, err
}

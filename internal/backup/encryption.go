package backup

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"strings"

	"filippo.io/age"

	"github.com/muster-cloud/muster/model"
)

// ageMagic begins a file in the format of age.
const ageMagic = "age-encryption.org/"

// ErrWrongKey is wrapped by the error for a backup that the given key does not open.
var ErrWrongKey = errors.New("encrypted for another key or passphrase")

// Recipients are those who can decrypt a backup. Without any, it is not encrypted.
type Recipients []age.Recipient

// ParseRecipients parses public keys of age, separated by commas. Its error omits the text, which may be a private key.
func ParseRecipients(list string) (Recipients, error) {
	if list == "" {
		return nil, nil
	}
	keys := strings.Fields(strings.ReplaceAll(list, ",", " "))
	//lint:ignore SA1019 Debian's age-keygen makes only X25519 keys. Post-quantum keys work too.
	all, err := age.ParseRecipients(strings.NewReader(strings.Join(keys, "\n")))
	if err != nil {
		return nil, errors.New("it is not a public key of age; give what age-keygen prints, which begins with age1")
	}
	return all, nil
}

// ForPassphrase returns the recipient that knows a passphrase.
func ForPassphrase(passphrase string) (Recipients, error) {
	r, err := age.NewScryptRecipient(passphrase)
	return Recipients{r}, err
}

// Encrypt passes write a writer that encrypts for the recipients.
func (r Recipients) Encrypt(to io.Writer, write func(io.Writer) error) error {
	if len(r) == 0 {
		return write(to)
	}
	w, err := age.Encrypt(to, r...)
	if err != nil {
		return err
	}
	if err := write(w); err != nil {
		return err
	}
	return w.Close()
}

// IsEncrypted reports whether a stored backup is encrypted. It returns false if the backup cannot be read.
func IsEncrypted(ctx context.Context, target Target, name string) bool {
	from, err := target.Open(ctx, name)
	if err != nil {
		return false
	}
	defer from.Close()
	head, _ := io.ReadAll(io.LimitReader(from, int64(len(ageMagic))))
	return string(head) == ageMagic
}

// Decrypt returns the content of a backup that may be encrypted. identity is the content of a file from age-keygen. It
// and passphrase may be empty. INVALID: neither fits, or the backup is damaged.
func Decrypt(from io.Reader, identity []byte, passphrase string) (_ io.Reader, err error) {
	source := bufio.NewReader(from)
	head, err := source.Peek(len(ageMagic))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if string(head) != ageMagic {
		return source, nil
	}
	var all []age.Identity
	if len(identity) > 0 {
		if all, err = age.ParseIdentities(bytes.NewReader(identity)); err != nil {
			return nil, model.Errorf(model.Invalid, "the identity has no private key: give the file from age-keygen")
		}
	}
	if known, err := age.NewScryptIdentity(passphrase); err == nil { // it refuses only an empty one
		all = append(all, known)
	}
	if len(all) == 0 {
		return nil, model.Errorf(model.Invalid,
			"the backup is encrypted: give --identity, or --passphrase-file with the backup key or the passphrase")
	}
	plain, err := age.Decrypt(source, all...)
	if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
		return nil, model.Errorf(model.Invalid, "the backup is %w: give the matching one", ErrWrongKey)
	}
	return decrypted{plain}, undecryptable(err)
}

type decrypted struct{ from io.Reader }

func (d decrypted) Read(p []byte) (int, error) {
	n, err := d.from.Read(p)
	return n, undecryptable(err)
}

func undecryptable(err error) error {
	if err == nil || err == io.EOF { // a wrapped error means that the file is truncated
		return err
	}
	return model.Errorf(model.Invalid, "the backup cannot be decrypted: %v; copy it again, or use another one", err)
}

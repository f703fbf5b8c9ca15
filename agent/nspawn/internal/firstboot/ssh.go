package firstboot

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/pem"
	"errors"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// renewHostKeys replaces the host keys of an image, which all of its instances would share. It creates an RSA key, which
// takes up to a second, only in place of one.
func renewHostKeys(root machine.Rootfs) error {
	for _, kind := range []string{"ed25519", "ecdsa", "rsa", "dsa"} {
		file := "/etc/ssh/ssh_host_" + kind + "_key"
		existed := root.Has(file)
		if err := errors.Join(root.Remove(file), root.Remove(file+".pub")); err != nil {
			return err
		}
		isNeeded := kind == "ed25519" && root.Has("/etc/ssh/sshd_config")
		isReplaced := kind != "dsa" && existed
		if !isNeeded && !isReplaced {
			continue
		}
		if err := writeHostKey(root, file, kind); err != nil {
			return err
		}
	}
	return nil
}

func writeHostKey(root machine.Rootfs, file, kind string) error {
	key, err := generateKey(kind)
	if err != nil {
		return err
	}
	private, err := ssh.MarshalPrivateKey(key, "")
	if err != nil {
		return err
	}
	public, err := ssh.NewPublicKey(key.Public())
	if err != nil {
		return err
	}
	return errors.Join(writeFile(root, file, string(pem.EncodeToMemory(private)), 0o600),
		writeFile(root, file+".pub", string(ssh.MarshalAuthorizedKey(public)), 0o644))
}

func generateKey(kind string) (crypto.Signer, error) {
	switch kind {
	case "rsa":
		return rsa.GenerateKey(rand.Reader, 3072)
	case "ecdsa":
		return ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	}
	_, key, err := ed25519.GenerateKey(rand.Reader)
	return key, err
}

const (
	rootKeysFile = "/root/.ssh/authorized_keys"
	maxKeysBytes = 1 << 20
)

// authorizeKeys adds keys to root's authorized_keys.
func authorizeKeys(root machine.Rootfs, keys []string) error {
	if len(keys) == 0 {
		return nil
	}
	text, err := root.Text(rootKeysFile, maxKeysBytes)
	if err != nil {
		return err
	}
	lines := strings.FieldsFunc(text, func(c rune) bool { return c == '\n' })
	for _, key := range keys {
		if !slices.Contains(lines, key) {
			lines = append(lines, key)
		}
	}
	return writeFile(root, rootKeysFile, strings.Join(lines, "\n")+"\n", 0o600)
}

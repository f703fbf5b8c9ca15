package sshkeys_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/text/sshkeys"
)

const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		key + " at work\n": "[" + key + " at work] <nil>",
		"\ufeff# two\r\n\r\n" + key + "\r\nno-pty " + key: "[" + key + " no-pty " + key + "] <nil>",
		"# none\n":                                "no public ssh key",
		key + "\n" + key[:40]:                     "line 2 is not",
		key + "\rcommand=x " + key:                "line 1 is not",
		strings.Replace(key, "ed25519", "rsa", 1): "line 1 is not",
		"-----BEGIN OPENSSH PRIVATE KEY-----":     "this is a private key",
	} {
		if got := fmt.Sprint(sshkeys.Parse(text)); !strings.Contains(got, want) {
			t.Errorf("%q gives %s, want %s", text, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("# keys\r\n" + key + " one\nno-pty " + key)
	f.Fuzz(func(t *testing.T, text string) {
		keys, _ := sshkeys.Parse(text)
		for _, key := range keys {
			if strings.ContainsAny(key, "\r\n\x00") || !strings.Contains(text, key) {
				t.Errorf("%q is not one line of the text", key)
			}
		}
	})
}

package stack_test

import (
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/model"
)

func TestUp_WithExternalSecrets(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", `services:
  web:
    image: minimal
    command: [serve]
    secrets: [{source: key, mode: 0400}]
    x-muster: {stable_for: 0s, drain_for: 0s, secret_env: {PW: pw}}
secrets:
  key: {external: true, name: shared/tls}
  pw: {external: true}
`)
	c.write("value", strings.Repeat("x", model.MaxSecretBytes+1))
	c.muster(exit.Usage, "secret set shared/tls -f value", "at most 1 MiB")
	c.write("value", strings.Repeat("x", model.MaxSecretBytes))
	c.muster(exit.OK, "secret set shared/tls -f value")
	c.muster(exit.Usage, "secret set pw", "empty")
	c.muster(exit.Usage, "secret set pw "+secret, "standard input")
	c.muster(exit.OK, "secret set pw --generate")
	c.muster(exit.NotFound, "up", "compose.yaml:6", "muster secret set shop/pw", "main/pw")
	c.muster(exit.OK, "secret set shop/pw --generate")
	c.muster(exit.OK, "up --wait")
	c.write("value", secret)
	c.muster(exit.OK, "secret set shop/pw -f value --wait", "version 2", "rolls out to shop/web", "on release 2 RUNNING")
	c.muster(exit.OK, "up --plan", "not ~")
	c.muster(exit.OK, "app show shop/web", "shared/tls:/run/secrets/key:mode=0400", "PW=pw")
	c.muster(exit.OK, "secret list -p shop", "shop/pw 2", "shop/web", "not tls")
	c.muster(exit.Conflict, "secret remove shop/pw", "in use by shop/web")
	c.muster(exit.OK, "secret remove pw")

	//lint:ignore SA1019 Debian's age-keygen makes such keys.
	identity, err := age.GenerateX25519Identity()
	check(t, err)
	c.write("identity", identity.String())
	c.muster(exit.OK, "backup create plain", "the backup is not encrypted")
	c.muster(exit.OK, "encryption enable --plan", "SECRETS_ONLY")
	c.muster(exit.OK, "encryption enable", "ON since", "the file from muster backup create")
	c.muster(exit.Usage, "backup create safe --encrypt-to=", "is not a public key")
	c.muster(exit.OK, "backup create safe --encrypt-to "+identity.Recipient().String(), "not warning")
	c.muster(exit.Usage, "backup show safe", "--identity")
	c.muster(exit.OK, "backup restore safe --identity identity --data-dir restored")
}

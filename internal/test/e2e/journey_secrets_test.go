package e2e_test

import (
	"os"
	"path/filepath"
)

const shopToken = "swordfish-of-the-shop"

// protectSecrets gives the shop a secret and replaces it. All later steps run with an encrypted database.
func (j *journey) protectSecrets() {
	j.muster("secret", "set", "shop/token", "--generate")
	j.muster("deploy", j.shop.web, "--secret", "token", "--secret-env", "TOKEN=token", "--wait")
	says(j.t, j.muster("encryption", "enable"), "ON since")
	file := filepath.Join(j.t.TempDir(), "token")
	check(j.t, os.WriteFile(file, []byte(shopToken), 0o600))
	says(j.t, j.muster("secret", "set", "shop/token", "--file", file, "--wait"), j.shop.web)
	j.checkSecret()
}

func (j *journey) checkSecret() {
	seen := j.muster("exec", "--tools", j.shop.web, "--", "sh", "-c", "echo $TOKEN $(cat /run/secrets/token)")
	says(j.t, seen, shopToken+" "+shopToken)
}

package e2e_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
)

func TestSecrets_ReachProgramsAndNoDisk(t *testing.T) {
	s := newAppSite(t, 1)
	s.mustCLI("image", "import", "app", mountsLayout(t))
	_, err := s.api.SetSecret(t.Context(), model.SetSecretInput{Name: "pw", Value: []byte("swordfish\n")})
	check(t, err)
	for _, image := range []string{"app", model.DefaultImage} {
		s.mustCLI("deploy", image, "--image", image, "--user", "70", "--stable-for", "0s", "--wait",
			"--secret", "pw:uid=70,mode=0400", "--secret-env", "PW=pw", "--",
			"busybox", "sh", "-c", `echo "<$PW>" >/dev/shm/seen; exec busybox sleep 1d`)
		const script = `until test -s /dev/shm/seen; do sleep 1; done; echo "<$PW>"; cat /dev/shm/seen /run/secrets/pw`
		seen := s.mustCLI("exec", image, "--", "busybox", "sh", "-c", script)
		says(t, strings.Join(strings.Fields(seen), " "), "<swordfish> <swordfish> swordfish")
	}
	search := exec.Command("grep", "-rlE", "swordfish|c3dvcmRmaXNo", s.light[0].state, s.dir+"/server", s.log.Name())
	if found, _ := search.Output(); len(found) > 0 {
		t.Errorf("the secret is in %s", found)
	}
}

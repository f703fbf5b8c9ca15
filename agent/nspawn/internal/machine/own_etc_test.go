package machine_test

import (
	"errors"
	"os"
	"os/exec"
	"testing"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

func TestOwnEtc_ReplacesOnlyWhatMusterWrote(t *testing.T) {
	for name, c := range map[string]struct{ change, instance, want string }{
		"untouched":            {"true", "dev", "dev\nsecond\n"},
		"edited":               {"echo mail >hostname; echo own >>resolv.conf", "dev", "mail\nfirst\nown\n"},
		"the image's text":     {"echo image | tee hostname resolv.conf", "dev", "image\nimage\n"},
		"a link":               {"mv resolv.conf stub; ln -s /etc/stub resolv.conf", "dev", "dev\nfirst\n"},
		"deleted":              {"rm hostname resolv.conf", "dev", "dev\nsecond\n"},
		"a clone":              {"echo mail >hostname; echo own >resolv.conf", "twin", "twin\nown\n"},
		"without a record":     {"echo own | tee hostname resolv.conf; rm .muster-written", "dev", "dev\nsecond\n"},
		"a pipe as the record": {"rm .muster-written; mkfifo .muster-written", "dev", "dev\nsecond\n"},
	} {
		t.Run(name, func(t *testing.T) {
			root := machine.Rootfs(t.TempDir())
			inEtc := func(script string) error {
				shell := exec.Command("sh", "-ec", script)
				shell.Dir = string(root) + "/etc"
				return shell.Run()
			}
			err := errors.Join(os.Mkdir(string(root)+"/etc", 0o755), inEtc("echo image | tee hostname resolv.conf"),
				root.SetOwnHostname("dev"), root.SetOwnResolver("first\n"), inEtc(c.change),
				root.SetOwnHostname(c.instance), root.SetOwnResolver("second\n"))
			resolver, _ := root.Text("/etc/resolv.conf", 100)
			if got := root.OwnHostname() + "\n" + resolver; err != nil || got != c.want {
				t.Errorf("the files have %q, want %q; %v", got, c.want, err)
			}
		})
	}
}

package e2e_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/internal/volume/volumefill"
	"github.com/muster-cloud/muster/model"
)

// TestMounts_OfComposeServices has what Compose files add to apps: secrets, filled volumes, volumes in memory, host
// paths that are created, and internal and external networks.
func TestMounts_OfComposeServices(t *testing.T) {
	local, allowed := t.TempDir(), t.TempDir()
	t.Setenv("MUSTER_ALLOW_HOST_PATH", allowed)
	s := newAppSite(t, 1)
	whoAmI(t, s.net.host(hostServer), addressOf(hostServer))
	s.mustCLI("image", "import", "app", mountsLayout(t))
	says(t, s.mustCLI("volume", "create", "logs"), "(none yet)")
	sees := func(app model.AppID, script, want string) {
		t.Helper()
		if got := strings.Join(strings.Fields(s.in(app, script)), " "); got != want {
			t.Errorf("%s prints %q, want %q", script, got, want)
		}
	}
	sockets := model.VolumeMount{Name: "sockets", Path: "/sockets", Tmpfs: "size=1m,uid=70", Shared: true}
	deploy := func(project, name string, settings model.Runtime, mounts ...model.VolumeMount) {
		t.Helper()
		in := model.DeployAppInput{Project: project, Name: name}
		in.Image, in.Command = new("app"), strings.Fields("busybox httpd -f -h /etc")
		in.StableFor, in.DrainFor = new(time.Duration(0)), new(time.Duration(0))
		in.Runtime, in.Volumes = settings, append(mounts, sockets)
		in.Runtime.Networks = []string{"external:proxy"}
		_, err := s.api.DeployApp(t.Context(), in)
		check(t, err)
		s.becomes(model.AppID(project+"/"+name), model.AppRunning, "")
	}
	release := func(text string) {
		t.Helper()
		check(t, os.WriteFile(local+"/conf", []byte(text+"\n"), 0o600))
		check(t, os.Chown(local+"/conf", 70, 71))
		p, err := volumefill.Prepare(t.Context(), s.api, "shop.data", local, volumefill.Options{})
		check(t, err)
		check(t, p.Upload(t.Context(), s.api))
		deploy("shop", "db", model.Runtime{
			Internal:    new(true),
			VolumeFills: []model.VolumeFill{p.Fill},
			Secrets: []model.SecretMount{
				{Path: "/run/secrets/key", Value: []byte("swordfish-" + text), UID: new(70), GID: new(71), Mode: "0440"},
				{Path: "/run/secrets/empty"},
			},
		}, p.Mount("/data", ""),
			model.VolumeMount{Name: "logs", Path: "/logs", NoCopy: true},
			model.VolumeMount{HostPath: allowed + "/new/dir", Path: "/host", CreateHostPath: true},
			model.VolumeMount{HostPath: "/etc/localtime", Path: "/etc/localtime"})
	}
	release("one")
	deploy("blog", "web", model.Runtime{})
	sees("shop/db", "stat -c '%u:%g %a' /run/secrets/* /data/conf /sockets; ls /logs", "0:0 444 70:71 440 70:71 600 70:0 1777")
	sees("shop/db", "grep -cE ' /(run/secrets/key (tmp|ram)fs ro|sockets tmpfs|etc/localtime [^ ]+ ro)' /proc/mounts", "3")
	sees("shop/db", "echo mine | tee /data/mine /sockets/mine /host/mine", "mine")
	sees("blog/web", "cat /sockets/mine", "mine")
	command(t, "test", "-s", allowed+"/new/dir/mine")

	s.mustCLI("project", "close", "shop")
	outside := "nc " + addressOf(hostServer) + " 9000 -e true 2>/dev/null; echo $?; nslookup -type=a who.example. >/dev/null; echo $?"
	sees("blog/web", outside+"; wget -qO- db/app.conf", "0 0 default")
	sees("shop/db", outside+"; wget -qO- web/app.conf", "1 1 default")

	release("two")
	sees("shop/db", "cat /data/* /sockets/* /run/secrets/*", "two mine mine swordfish-two")
	s.mustCLI("app", "rollback", "shop/db", "--wait")
	sees("shop/db", "cat /data/* /run/secrets/*; echo edited >/data/conf", "one mine swordfish-one")
	if _, err := volumefill.Prepare(t.Context(), s.api, "shop.data", local, volumefill.Options{}); model.CodeOf(err) != model.Conflict {
		t.Errorf("a file that has changed on both sides: %v", err)
	}
	search := exec.Command("grep", "-rlE", "swordfish|c3dvcmRmaXNo", s.light[0].state, filepath.Join(s.dir, "server/uploads"), s.log.Name())
	if found, _ := search.Output(); len(found) > 0 {
		t.Errorf("the secret is in %s", found)
	}
}

// TestSystemd_SecretsAfterABoot passes a secret to a unit, and again after the node has lost its memory.
func TestSystemd_SecretsAfterABoot(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	n := newNode(t)
	n.muster(t, "image", "build-minimal", "--state-dir", "/var/tmp/agent")
	n.serve(t)
	n.Run(t, "sh", "-c", "echo swordfish >/run/key")
	n.muster(t, "service", "deploy", "app", "--type", "NANO", "--secret-file", "/run/key", "--wait", "--", "sleep", "1d")
	hasSecret := func() bool {
		out, _ := n.Try(t.Context(), "/usr/local/bin/muster", "exec", "app", "--", "cat", "/run/secrets/key")
		return out == "swordfish\n"
	}
	until(t, "the service has its secret", hasSecret)
	n.Reboot(t, false)
	n.serve(t)
	until(t, "the service has its secret again", hasSecret)
}

func TestMounts_ANewVolumeWaitsForNoHeartbeat(t *testing.T) {
	s := newAppSite(t, 1, "--heartbeat-interval", "10m", "--unhealthy-after", "30m", "--prune-after", "1h")
	for _, name := range []string{"first", "second"} { // the heartbeat after the registration could serve the first
		s.mustCLI("instance", "launch", "--type", "NANO", "--volume", name+":/data", "--wait", "--wait-timeout", "1m",
			"--", "sh", "-c", "trap exit TERM; sleep 1d & wait")
	}
}

package e2e_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestOCI_Pull(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	h := newRegistrySite(t)
	h.run("bad input has its own message and leaves nothing", h.badInput)
	h.run("a disk fills up", h.fullDisks)
	h.run("a new version moves only what changed", h.newVersion)
	h.run("restarts do not depend on the registry", h.independent)
	h.run("a pull that is killed resumes", h.killedPulls)
	h.run("a backup has layers and logins", h.backedUp)
}

func noise(t *testing.T, name string, seed byte, size int) []byte {
	return ocitest.Layer(t, ocitest.File(name, ocitest.Noise(seed, size)))
}

func (h *registrySite) badInput(t *testing.T) {
	h.push("acme/web:1.4", h.shell())
	h.push("foreign", ocitest.Image{Architecture: "s390x"}, ocitest.Image{Architecture: "riscv64"})
	h.push("chart", ocitest.Image{ConfigType: "application/vnd.cncf.helm.config.v1+json", Layers: [][]byte{h.busybox}})
	h.push("climbs", h.shell(ocitest.Layer(t, ocitest.File("../../escaped", "x"))))
	h.push("linked", h.shell(ocitest.Layer(t, ocitest.Symlink("out", h.dir), ocitest.File("out/escaped", "x"))))
	layer := noise(t, "data", 1, 4096)
	h.push("damaged", h.shell(layer))
	blob := ocitest.Gzip(t, layer)
	hex := strings.TrimPrefix(ocitest.Digest(blob), "sha256:")
	blob[len(blob)/2]++
	check(t, os.WriteFile(filepath.Join(h.files, "data/docker/registry/v2/blobs/sha256", hex[:2], hex, "data"), blob, 0o644))
	for reference, wants := range map[string][]string{
		"https://" + harbour + "/Acme/web:1.4": {"no scheme", "did you mean " + harbour + "/acme/web:1.4?"},
		"acme/web:1.5":                         {"no tag 1.5", "the closest are 1.4"},
		"acme/shop":                            {"no repository acme/shop"},
		"foreign":                              {"linux/" + runtime.GOARCH, "it has linux/riscv64, linux/s390x"},
		"chart":                                {"is a Helm chart"},
		"damaged":                              {"the layer sha256:" + hex + " is damaged"},
		"climbs":                               {`"../../escaped"`, "leads out"},
		"linked":                               {"behind the symbolic link"},
		"10.99.0.1:5001/web":                   {"cannot reach the registry 10.99.0.1:5001"},
	} {
		h.refused([]string{"image", "pull", reference}, wants...)
		h.refused([]string{"service", "deploy", "web", "--type", "NANO", "--image", reference}, wants...)
	}
	h.refused([]string{"image", "login", harbour, "--username", "deploy"}, `refused the password of the user "deploy"`)
	if left := slices.Concat(h.stored("server/images/*"), h.stored("escaped")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}

	plain := "version: 0.1\nstorage: {filesystem: {rootdirectory: " + h.files + "/data}}\nhttp: {addr: ':5001'}\n"
	check(t, os.WriteFile(h.files+"/plain.yml", []byte(plain), 0o600))
	defer killProcess(h.serve(h.files+"/plain.yml", "10.99.0.1:5001"))
	h.muster("image", "pull", "127.0.0.1:5001/acme/web:1.4")
	h.refused([]string{"image", "pull", "10.99.0.1:5001/acme/web:1.4"}, "muster image login 10.99.0.1:5001 --plain-http")
	h.muster("image", "login", "10.99.0.1:5001", "--plain-http")
	h.muster("image", "pull", "10.99.0.1:5001/acme/web:1.4")

	h.muster("image", "logout", harbour)
	h.refused([]string{"image", "pull", "acme/web:1.4"}, "unknown authority", "--registry-ca")
	h.muster("image", "login", harbour, "--registry-ca", h.files+"/cert.pem")
	h.refused([]string{"image", "pull", "acme/web:1.4"}, "no public repository", "--username")
	config := h.files + "/docker.json"
	h.tool("skopeo", "login", "--tls-verify=false", "--authfile", config, "-u", "deploy", "-p", harbourPassword, harbour)
	h.muster("image", "login", "--docker-config", config)
	says(t, h.muster("image", "pull", "acme/web:1.4", "--as", "web"), "web ")
	log, err := os.ReadFile(h.log.Name())
	check(t, err)
	if all := h.muster("image", "logins", "-o", "json") + h.muster("audit") + string(log); strings.Contains(all, "phrase") {
		t.Errorf("the password is shown: %s", all)
	}
}

func (h *registrySite) fullDisks(t *testing.T) {
	h.push("large", h.shell(noise(t, "data", 2, 24<<20)))
	small := func(dir, size string) (enlarge func()) {
		check(t, os.MkdirAll(filepath.Join(h.dir, dir), 0o700))
		command(t, "mount", "-t", "tmpfs", "-o", "size="+size, "none", filepath.Join(h.dir, dir))
		return func() { command(t, "umount", "--lazy", filepath.Join(h.dir, dir)) }
	}
	enlarge := small("server/images", "266m") // 10 MiB above the reserve
	h.refused([]string{"image", "pull", "large"}, "the disk of the image directory", "free some space")
	h.noLeftovers()
	enlarge()
	h.muster("image", "pull", "large")
	enlarge = small("agent/images/.pulled", "32m") // the download fits, the files do not
	h.refused([]string{"instance", "launch", "--type", "NANO", "--name", "full", "--image", "large", "--wait"},
		"no space left", "free some space")
	h.noLeftovers()
	if left := h.stored("agent/images/.pulled/layers/*"); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	enlarge()
	h.muster("instance", "start", "full", "--wait")
	h.end("full")
}

func (h *registrySite) newVersion(t *testing.T) {
	base := noise(t, "base", 3, 200_000_000)
	first, second := noise(t, "app", 4, 1_000_000), noise(t, "app", 5, 1_000_000)
	h.push("shop", h.shell(base, first))
	old := h.start("shop")
	h.push("shop", h.shell(base, second))
	before := h.travelled()
	h.muster("image", "pull", "shop")
	toServer := h.travelled() - before
	next := h.start("shop")
	toNode := h.travelled() - before - toServer
	t.Logf("a change of 1,000,000 bytes: %d bytes to the server, %d to the node", toServer, toNode)
	if min(toServer, toNode) < 1_000_000 || max(toServer, toNode) > 2_000_000 {
		t.Error("want between 1 and 2 MB each")
	}
	says(t, h.sh(next.ID, "sha256sum /app"), fmt.Sprintf("%x", sha256.Sum256([]byte(ocitest.Noise(5, 1_000_000)))))
	h.push("shop:old", h.shell(base, first))
	says(t, h.muster("image", "pull", "shop:old"), " 191 MiB ", " KiB ")

	has := func(layer []byte) (server, node bool) {
		hex := strings.TrimPrefix(ocitest.Digest(layer), "sha256:")
		return len(h.stored("server/images/"+hex+".layer")) > 0, len(h.stored("agent/images/.pulled/layers/"+hex)) > 0
	}
	h.muster("image", "remove", "shop:old")
	h.end(old.ID)
	killProcess(h.server)
	h.startServer() // it collects at its start, and then each minute
	h.until("the old layer is collected", func() bool { server, node := has(first); return !server && !node })
	if server, node := has(base); !server || !node {
		t.Error("the shared layer is gone")
	}
	h.muster("instance", "restart", next.ID, "--wait")
	h.end(next.ID)
	h.muster("image", "remove", "shop")
}

func (h *registrySite) independent(t *testing.T) {
	version := func(text string) ocitest.Image { return h.shell(ocitest.Layer(t, ocitest.File("version", text))) }
	digest := h.push("app:1", version("first"), ocitest.Image{Architecture: "s390x"})
	s := h.deploy("app", "app:1")
	says(t, h.muster("instance", "show", s.InstanceID, "-o", "json"), digest)
	restarts := func() {
		t.Helper()
		h.muster("instance", "stop", s.InstanceID, "--wait")
		check(t, os.RemoveAll(h.dir+"/agent/images/.pulled")) // as a node that never had it
		h.muster("instance", "start", s.InstanceID, "--wait")
		h.service("restart", s.ID, "--wait")
		if got := h.sh(s.ID, "cat /version"); got != "first" {
			t.Errorf("it runs the version %q", got)
		}
	}
	if out := h.muster("why", s.ID); strings.Contains(out, "moved") {
		t.Errorf("before the tag has moved: %s", out)
	}
	moved := h.push("app:1", version("second"))
	h.until("why knows", func() bool { return strings.Contains(h.muster("why", s.ID), "has moved on to "+moved[:19]) })
	restarts()
	h.setPassword("revoked")
	h.killRegistry()
	h.startRegistry()
	h.refused([]string{"image", "pull", "app:1"}, "refused the password")
	restarts()
	h.killRegistry()
	restarts()
	for _, image := range []string{"app:1", "app@" + digest} {
		h.end(h.start(image).ID)
	}
	h.setPassword(harbourPassword)
	h.startRegistry()
	h.muster("image", "pull", "app:1")
	says(t, h.muster("why", s.InstanceID), "the image app:1 has moved on")
	restarts()
	h.remove(s)
}

// killedPulls kills a process as soon as the files of a step appear.
func (h *registrySite) killedPulls(t *testing.T) {
	const size, node = 12 << 20, "agent/images/.pulled/"
	const most = size * 3 / 4 // all the rest may be in the victim's buffers, and is then sent again
	for n, step := range []struct {
		victim, files string
		bytes         int64
	}{
		{"registry", "server/images/.pull-*/HEX.part", most},
		{"server", "server/images/.pull-*", 0},
		{"server", "server/images/.pull-*/HEX.part", most},
		{"server", "server/images/.pull-*/HEX.layer", 0},
		{"server", "server/images/HEX.layer", 0},
		{"server", node + "layers/HEX.part", most},
		{"agent", node + ".pending-*", 0},
		{"agent", node + "layers/HEX.part", most},
		{"agent", node + "layers/HEX.part", size},
		{"agent", node + "layers/HEX", 0},
	} {
		name, layer := fmt.Sprint("killed:", n), noise(t, "data", byte(100+n), size)
		h.push(name, h.shell(layer))
		pattern := strings.Replace(step.files, "HEX", strings.TrimPrefix(ocitest.Digest(layer), "sha256:"), 1)
		before, faster := h.travelled(), h.slowly(100)
		// The kill can come between a launch and its answer, so the retry needs the same request id.
		launch := []string{"--type", "SMALL", "--name", "killed", "--image", name, "--request-id", fmt.Sprint("killed-", n)}
		var finished atomic.Bool
		pulled := make(chan error, 1)
		go func() {
			_, err := h.try("image", "pull", name)
			if err != nil { // the server was killed before its first answer
				_, err = h.try("image", "pull", name)
			}
			if err == nil {
				_, err = h.try(append([]string{"instance", "launch"}, launch...)...)
			}
			finished.Store(true)
			pulled <- err
		}()
		h.awaitFile(pattern, step.bytes, func() bool { return finished.Load() && h.show("killed").Status != "PROVISIONING" })
		h.restart(step.victim)
		if err := <-pulled; err != nil {
			t.Logf("%v", err)
			h.begun(launch...)
		}
		faster()
		h.until("it runs", func() bool { _, err := h.try("exec", "killed", "--", "id"); return err == nil })
		says(t, h.sh("killed", "sha256sum /data"), fmt.Sprintf("%x", sha256.Sum256([]byte(ocitest.Noise(byte(100+n), size)))))
		if extra := h.travelled() - before - 2*size; extra > size/3 {
			t.Errorf("%+v: %d bytes were sent again", step, extra)
		}
		h.end("killed")
		h.noLeftovers()
	}
}

// awaitFile returns as soon as a file with that many bytes exists. A short step may pass unseen: then missed ends it.
func (h *registrySite) awaitFile(pattern string, bytes int64, missed func() bool) {
	rounds := 0
	h.until(pattern+" appears", func() bool {
		for range 200 {
			for _, path := range h.stored(pattern) {
				if info, err := os.Stat(path); err == nil && info.Size() >= bytes {
					return true
				}
			}
		}
		if rounds++; rounds%50 == 0 && missed() {
			h.t.Logf("%s was not seen", pattern)
			return true
		}
		return false
	})
}

func (h *registrySite) restart(victim string) {
	switch victim {
	case "registry":
		h.killRegistry()
		h.startRegistry()
	case "server":
		killProcess(h.server)
		h.startServer()
	case "agent":
		killProcess(h.agent)
		h.startAgent()
	}
}

func (h *registrySite) backedUp(t *testing.T) {
	h.push("kept", h.shell(noise(t, "data", 6, 100)))
	h.muster("image", "pull", "kept")
	file := filepath.Join(t.TempDir(), "backup")
	h.muster("backup", "create", file, "--images")
	killProcess(h.server)
	check(t, os.RemoveAll(h.dir+"/server"))
	h.muster("backup", "restore", file, "--data-dir", h.dir+"/server")
	h.startServer()
	h.restart("agent")
	h.end(h.start("kept").ID)
	h.muster("image", "pull", "kept", "--as", "again")
}

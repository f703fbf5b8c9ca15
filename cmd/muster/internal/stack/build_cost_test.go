package stack_test

import (
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/tier"
)

const twoOfOneBuild = `services:
  web: {build: app, command: serve, scale: 0}
  worker: {build: app, image: shop-worker, command: work, scale: 0}
-- app/Dockerfile --
FROM scratch
COPY library /
COPY page /
HEALTHCHECK CMD serve --check
-- app/page --
one
`

// library has 2 MiB, which compress to half.
func library() string { return hex.EncodeToString([]byte(ocitest.Noise(1, 1<<20))) }

// addBuilder puts a script into the PATH. Its result returns the arguments of the calls since its last call.
func (c *cluster) addBuilder(name, script string) func() string {
	dir := c.t.TempDir()
	c.t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	c.t.Setenv("XDG_CACHE_HOME", dir)
	check(c.t, os.WriteFile(dir+"/"+name, []byte("#!/bin/sh\necho \"$*\" >>$0.calls\n"+script), 0o755))
	return func() string {
		calls, err := os.ReadFile(dir + "/" + name + ".calls")
		check(c.t, err)
		check(c.t, os.Remove(dir+"/"+name+".calls"))
		return string(calls)
	}
}

// loseLargeLayers deletes them from the server's disk.
func (c *cluster) loseLargeLayers() {
	files, _ := filepath.Glob(filepath.Join(c.env["HOME"], "../server/images/*"))
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && info.Size() > 1<<20 {
			check(c.t, os.Remove(file))
		}
	}
}

// checkCosts takes twoOfOneBuild through its life. exports is a part of the builder's calls that export.
func (c *cluster) checkCosts(builder, exports string, calls func() string, changePage func()) {
	read := c.addMeter()
	up := func(when, says string, least, most int) {
		c.t.Helper()
		c.muster(exit.OK, "up --builder "+builder, says)
		sent, called := read().imageBytes, calls()
		buildsOnce := strings.Count(called, "build --tag") == 1 && strings.Contains(called, "--tag=shop-worker")
		if sent < least || sent > most || !buildsOnce || strings.Contains(called, exports) != (most > 0) {
			c.t.Errorf("%s: %d bytes after the calls\n%s", when, sent, called)
		}
		if strings.Contains(called, "docker-archive") {
			c.t.Errorf("%s, buildah has exported all layers", when)
		}
	}
	up("at first", "2 to create", 1<<20, 1300<<10)
	up("unchanged", "no changes", 0, 0)
	changePage()
	up("after a change", "2 to update", 1, 16<<10)
	c.loseLargeLayers()
	up("after the loss of a layer", "no changes", 1<<20, 1300<<10)
	up("after the repair", "no changes", 0, 0)
}

func TestBuild_SendsOnlyWhatTheServerLacks(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "buildah")
	c := newCluster(t, 1)
	c.useOwnStorage()
	buildah, err := exec.LookPath("buildah")
	check(t, err)
	c.enter("shop", twoOfOneBuild)
	c.write("app/library", library())
	calls := c.addBuilder("buildah", "exec "+buildah+` "$@"`)
	c.checkCosts("buildah", "push --quiet", calls, func() { c.write("app/page", "two") })
	c.muster(exit.OK, "image show shop.worker -o json", "serve --check")
}

// changingDocker gives each build another id, as attestations do. Its image is in the files of setDockerImage.
const changingDocker = `case $1 in
inspect) echo "[{\"Id\": \"sha256:$$\", $(cat content)}]" ;;
save) tar -C "$(cat layout)" -cf "$3" . ;;
esac`

func (c *cluster) setDockerImage(user string, contents ...string) {
	image := ocitest.Image{Config: map[string]any{"User": user}}
	var digests []string
	for _, content := range contents {
		layer := ocitest.Layer(c.t, ocitest.File("file", content))
		image.Layers = append(image.Layers, layer)
		digests = append(digests, ocitest.Digest(layer))
	}
	layout, _ := ocitest.Layout(c.t, image)
	c.write("layout", layout)
	c.write("content", fmt.Sprintf(`"Config": {"User": %q}, "RootFS": {"Layers": ["%s"]}`, user, strings.Join(digests, `","`)))
}

func TestDockerBuild_IsRecognisedByItsContent(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", twoOfOneBuild)
	c.setDockerImage("0", library(), "one")
	calls := c.addBuilder("docker", changingDocker)
	c.checkCosts("docker", "save --output", calls, func() { c.setDockerImage("0", library(), "two") })
	c.setDockerImage("1", library(), "two")
	c.muster(exit.OK, "up --builder docker", "2 to update")

	other, _ := ocitest.Layout(t, ocitest.Image{Layers: [][]byte{ocitest.Layer(t, ocitest.File("theirs", ""))}})
	c.muster(exit.OK, "image import shop.web "+other)
	c.muster(exit.OK, "up --builder docker", "no changes")
}

func TestDockerBuild_IsSharedOnlyIfEqualAndNotTooEarly(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", `services:
  a: {build: .}
  b: {build: {context: ., target: base}, image: base}
  c: {build: ., depends_on: [b]}
  d: {build: .}
  e: {build: {context: ., args: {A: b}}}
-- Dockerfile --
`)
	c.setDockerImage("0", "one")
	c.addBuilder("docker", changingDocker)
	c.muster(exit.OK, "compose build --builder docker",
		"building shop.a and shop.d", "building shop.b", "building shop.c", "building shop.e")
}

func TestImport_CompressesWhatDockerHasSaved(t *testing.T) {
	c := newCluster(t, 1)
	read := c.addMeter()
	// The zeros alone exceed the server's limit for the ratio of compression.
	layer := ocitest.Layer(t, ocitest.File("a", string(make([]byte, 72<<20))), ocitest.File("b", library()))
	name := strings.Repeat("a", 64)
	config := fmt.Sprintf(`{"os":"linux","architecture":%q,"rootfs":{"diff_ids":[%q]}}`, runtime.GOARCH, ocitest.Digest(layer))
	file := t.TempDir() + "/saved.tar"
	check(t, os.WriteFile(file, ocitest.Layer(t, ocitest.File(name+".tar", string(layer)), ocitest.File(name+".json", config),
		ocitest.File("manifest.json", `[{"Config":"`+name+`.json","Layers":["`+name+`.tar"]}]`)), 0o600))
	for _, most := range []int{3 << 20, 4 << 10} {
		c.muster(exit.OK, "image import saved "+file)
		if sent := read().imageBytes; sent > most {
			t.Errorf("it has sent %d bytes, want at most %d", sent, most)
		}
	}
}

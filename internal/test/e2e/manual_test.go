package e2e_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/checkout"
)

// TestManual_READMEOnASimulatedNode runs the README's story, as printed, on the server and the node that the manual
// recommends for the tests of other programs.
func TestManual_READMEOnASimulatedNode(t *testing.T) {
	c := checkout.NewShared(t)
	c.OpenTerminal("server", "bin/muster server --data-dir .muster/server --listen 127.0.0.1:9000 --acme-directory none")
	c.AwaitText("curl -fs 127.0.0.1:9000/readyz && echo ready", "ready")
	t.Setenv("MUSTER_SERVER", "http://127.0.0.1:9000")
	t.Setenv("MUSTER_KEY", c.Key())
	c.OpenTerminal("sim", "bin/muster sim --nodes 1 --instances 0")
	c.AwaitText("bin/muster node list --status healthy", "sim-")

	c.RunBlocks(checkout.ReadmeStory(t))
	c.AwaitText("bin/muster instance logs play-box", "it runs no program")
	c.EndStory()
}

// TestManual_FirstApp runs the commands of the first page, with a local registry for Docker Hub. TestLaptop runs those
// of the other four.
func TestManual_FirstApp(t *testing.T) {
	serveDockerHub(t)
	checkout.FollowPage(t, "docs/start/try.md")
}

// serveDockerHub runs a registry with this machine's nginx, and makes muster and buildah use it for Docker Hub.
func serveDockerHub(t *testing.T) {
	const address = "127.0.0.1:5000"
	dir := t.TempDir()
	for name, text := range map[string]string{
		"config.yml":      "version: 0.1\nstorage: {inmemory: {}}\nhttp: {addr: '" + address + "'}\n",
		"registries.conf": "[[registry]]\nprefix = 'docker.io/library'\nlocation = '" + address + "'\ninsecure = true\n",
		"storage.conf":    fmt.Sprintf("[storage]\ndriver = 'vfs'\ngraphroot = '%s/graph'\nrunroot = '%[1]s/run'\n", dir),
	} {
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	t.Setenv("MUSTER_DEFAULT_REGISTRY", address)
	t.Setenv("DOCKER_HOST", "unix://"+dir+"/none") // a Docker daemon would ask the real Docker Hub
	t.Setenv("CONTAINERS_REGISTRIES_CONF", dir+"/registries.conf")
	t.Setenv("CONTAINERS_STORAGE_CONF", dir+"/storage.conf")
	registry := exec.Command("docker-registry", "serve", dir+"/config.yml")
	check(t, registry.Start())
	t.Cleanup(func() { killProcess(registry) })
	until(t, "the registry listens", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	command(t, "skopeo", "copy", "--dest-tls-verify=false", "oci:"+nginxLayout(t), "docker://"+address+"/nginx")
}

// nginxLayout returns an OCI layout with the paths, port and command of the official image.
func nginxLayout(t *testing.T) string {
	root := t.TempDir()
	copyInto(t, root, "/usr/sbin/nginx")
	command(t, "sh", "-ec", `cd "$0"; chmod 755 .; mkdir -p etc/nginx var/lib/nginx var/log/nginx usr/share/nginx/html
for dir in lib lib64; do test -e $dir || ln -s usr/$dir $dir; done
echo nginx:x:101:101::/:/bin/false >etc/passwd; echo nginx:x:101: >etc/group
echo '<title>Welcome to nginx!</title>' >usr/share/nginx/html/index.html
echo 'user nginx; events {} http { server { listen 80; root /usr/share/nginx/html; } }' >etc/nginx/nginx.conf`, root)
	dir, _ := ocitest.Layout(t, ocitest.Image{
		Layers: [][]byte{[]byte(command(t, "tar", "-C", root, "-cf", "-", "."))},
		Config: map[string]any{
			"Cmd":          []string{"nginx", "-g", "daemon off;"},
			"ExposedPorts": map[string]any{"80/tcp": nil},
			"StopSignal":   "SIGQUIT",
		},
	})
	return dir
}

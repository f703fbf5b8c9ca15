package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// unprivilegedShop has a check that passes only with the expected id of root on the node.
const unprivilegedShop = `name: shop
x-muster: {user_namespace: %t}
secrets: {key: {file: key}}
volumes: {data: {}}
services:
  db:
    image: postgres
    environment: {POSTGRES_PASSWORD: secret}
    volumes: [data:/var/lib/postgresql/data]
    healthcheck: {test: "grep -q ' 0  *%d ' /proc/self/uid_map && pg_isready -h 127.0.0.1", interval: 1s, start_period: 2m}
    x-muster: {stable_for: 1s}
  web:
    image: nginx
    ports: ["8081:80"]
    secrets: [key]
    storage_opt: {size: 64M}
    volumes: [./nginx.conf:/etc/nginx/nginx.conf:ro]
    x-muster: {stable_for: 1s, drain_for: 0s, jobs: {ids: {command: cat /proc/self/uid_map}}}
`

const unprivilegedNginx = `user www-data; error_log /dev/stderr; events {}
http { access_log /dev/stdout; server { listen 80; root /tmp; } }`

// TestOCI_InAUserNamespace turns the user namespace of PostgreSQL and nginx on and off.
func TestOCI_InAUserNamespace(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s, dir := newAppSite(t, 1, "--volume-backup-to", t.TempDir()), t.TempDir()
	s.createKey()
	write := func(name, text string) string {
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
		return filepath.Join(dir, name)
	}
	write("key", "hidden")
	write("nginx.conf", unprivilegedNginx)
	for _, name := range []string{"postgres", "nginx"} {
		s.mustCLI("image", "import", name, stackLayout(t, name))
	}
	for round, root := range []int{0, 268435456, 0} {
		s.mustCLI("up", "--yes", "--wait", "-f", write("compose.yaml", fmt.Sprintf(unprivilegedShop, root != 0, root)))
		rows := s.mustCLI("exec", "shop/db", "--", "psql", "-qAtU", "postgres", "-c",
			"CREATE TABLE IF NOT EXISTS rows (n int); INSERT INTO rows SELECT generate_series(1, 1000);"+
				"SELECT 'rows: ' || count(*) FROM rows")
		says(t, rows, fmt.Sprintf("rows: %d000\n", round+1))
		volume := s.hostOf(s.replicas("shop/db")[0].Node.ID).(*lightNode).state + "/volumes/shop.data"
		if others := command(t, "find", volume, "!", "-uid", "999"); strings.TrimSpace(others) != "" {
			t.Errorf("these files have another owner on disk: %s", others)
		}
		if root != 0 {
			useUnprivilegedShop(t, s, write("page", "copied"))
		}
	}
	s.mustCLI("down", "--yes", "--volumes", "-f", dir+"/compose.yaml")
}

func useUnprivilegedShop(t *testing.T, s *appSite, page string) {
	web := s.replicas("shop/web")[0]
	says(t, s.mustCLI("instance", "show", string(web.InstanceID)), "unprivileged on the node")
	s.mustCLI("cp", page, "shop/web:/tmp/page")
	says(t, s.in("shop/db", "wget -qO- http://web/page"), "copied")
	published := "http://" + addressOf(s.hostOf(web.Node.ID).(*lightNode).k) + ":8081/page"
	out, err := s.beside("busybox", "wget", "-Y", "off", "-qO-", published).Output()
	check(t, err)
	says(t, string(out), "copied")
	s.prints("GET /page", "logs", "shop/web")
	const script = `cat /run/secrets/key; httpd -p 53 && echo port 53 is free
dd if=/dev/zero of=/large bs=1M count=70 2>&1; rm /large`
	says(t, s.mustCLI("exec", "shop/web", "--tools", "--", "sh", "-c", script), "hidden", "port 53 is free", "No space left")
	says(t, s.mustCLI("job", "run", "shop/ids"), "268435456")
	s.backUp("shop.data")
}

package stack_test

import (
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

// A declaration in the file answers the risk of a port beside a password, also after muster down.
func TestUp_APublicPortIsAskedNoMore(t *testing.T) {
	c := newCluster(t, 1)
	const start = `services: {web: {image: stand-in, x-muster: {hosts: [{host: a.internal, logins: ["ann:a"]}]}, ports: `
	c.enter("shop", start+`["0.0.0.0:8080:80"]}}`)
	c.muster(exit.Conflict, "up", "PATH_OPENED:shop/web:80", "127.0.0.1:8080:80")

	c.write("compose.yaml", start+`[{host_ip: 0.0.0.0, published: 8080, target: 80, x-muster: {public: true}}]}}`)
	c.muster(exit.OK, "up", "not is also forwarded")
	c.muster(exit.OK, "app show shop/web", "0.0.0.0:8080:80:public")
	c.muster(exit.OK, "down")
	c.muster(exit.OK, "up")
}

func TestUp_APublicDomainIsAskedNoMore(t *testing.T) {
	c := newCluster(t, 1)
	file := func(keys string) string {
		return `services: {web: {image: stand-in, scale: 0, x-muster: {hosts: [{host: a.internal, port: 80, ` + keys + `}]}}}`
	}
	c.enter("shop", file(`logins: ["ann:a"]`))
	c.muster(exit.OK, "up")
	c.write("compose.yaml", file(`logins: []`))
	c.muster(exit.Conflict, "up", "PATH_OPENED:a.internal")
	c.write("compose.yaml", file(`logins: ["ann:a"], public: true`))
	c.muster(exit.Usage, "up", "public excludes logins")

	c.write("compose.yaml", file(`public: true`))
	c.muster(exit.OK, "up")
	c.muster(exit.OK, "host list", "port=80,public", "not logins")

	// The declaration of the file does not end a password from a flag.
	c.write("users", "bea:b\n")
	c.muster(exit.OK, "up --host web=a.internal,logins=users")
	c.muster(exit.OK, "up")
	c.muster(exit.OK, "host list", "logins=bea", "not public")
	c.muster(exit.OK, "up --host web=a.internal,public")
	c.muster(exit.OK, "host list", "port=80,public", "not logins")
}

func TestDeploy_AnAppFileDeclaresWhatIsPublic(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", "")
	c.write("app.yaml", `name: web
image: stand-in
ports: ["0.0.0.0:8080:80:public", {address: 0.0.0.0, port: 8081, target: 80, public: true}]
hosts: [{host: a.internal, logins: ["ann:a"]}, {host: a.internal/api, public: true}]
`)
	c.muster(exit.OK, "deploy -f app.yaml", "not warning")
	c.muster(exit.OK, "app show web", "0.0.0.0:8080:80:public, 0.0.0.0:8081:80:public")
}

func TestUp_AnExternalVolumeGetsNoSecondWriter(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", `{services: {db: {image: stand-in, volumes: ["rows:/data"]}}, volumes: {rows: {external: true}}}`)
	c.muster(exit.OK, "volume create rows")
	c.muster(exit.OK, "up")

	c.muster(exit.Conflict, "up -p staging", "VOLUME_SHARED:rows")
	c.muster(exit.Conflict, "app scale shop/db 2", "VOLUME_SHARED:rows")
}

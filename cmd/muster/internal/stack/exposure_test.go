package stack_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

func TestExposure_CommandsShowWhatTheServerFinds(t *testing.T) {
	const (
		bypassed = "is also forwarded, without the allow-from"
		opened   = "loses its allowed networks and becomes public"
	)
	c := newCluster(t, 1)
	c.enter("shop", `services:
  web: {image: stand-in, ports: ["0.0.0.0:8088:80"], x-muster: {hosts: [{host: a.internal/admin, allow_from: [192.0.2.1]}]}}
`)
	c.muster(exit.OK, "deploy front --image minimal --replicas 0 --host a.internal,port=80 -- serve")
	c.muster(exit.Conflict, "up", bypassed, "PATH_OPENED:shop/web:80")
	for _, line := range []string{"up --plan", "up --acknowledge PATH_OPENED"} {
		c.muster(exit.OK, line, bypassed)
	}
	c.until(func() bool {
		return strings.Contains(c.muster(exit.OK, "why"), "bypass the restrictions of a.internal/admin")
	})
	c.onTerminal(exit.Conflict, "down", "n\n", opened, "Continue?")
	c.onTerminal(exit.Conflict, "rm shop/web", "n\n", opened, "Continue?")
	c.muster(exit.Conflict, "down --yes", opened, "needs --acknowledge PATH_OPENED:a.internal/admin")
	c.muster(exit.OK, "down --wait=false --acknowledge PATH_OPENED:a.internal/admin")

	for _, name := range []string{"first", "second"} {
		c.muster(exit.OK, "deploy main/"+name+" --image stand-in --replicas 0 --host a.internal/"+name+",allow-from=192.0.2.1")
	}
	c.muster(exit.Conflict, "app remove main/first", opened, "needs --acknowledge PATH_OPENED:a.internal/first")
	c.muster(exit.OK, "app remove main/first --acknowledge path-opened")
	c.onTerminal(exit.OK, "app remove main/second", "y", opened, "Continue?")
}

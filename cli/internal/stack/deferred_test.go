package stack_test

import (
	"fmt"
	"testing"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/cli/internal/exit"
)

// guardedSite has a domain with some settings, and a backend with a command and the time for which it is watched.
const guardedSite = `services:
  web:
    image: stand-in
    command: web shop 200
    healthcheck: {disable: true}
    x-muster: {stable_for: 0s, drain_for: 0s, hosts: [{host: shop.localhost%s}]}
  api:
    image: minimal
    command: api shop %s
    x-muster: {stable_for: %s, drain_for: 0s}
`

func TestUp_OfOneServiceFailsWhileItsDomainWaitsForAnother(t *testing.T) {
	c := newClusterWith(t, 1, func(d withHostPaths) driver.Driver { return withSites{d} })
	c.enter("shop", fmt.Sprintf(guardedSite, ", allow_from: [192.0.2.0/24]", "one", "0s"))
	c.muster(exit.OK, "up"+wait)
	c.write("compose.yaml", fmt.Sprintf(guardedSite, "", "two", "1h"))
	c.muster(exit.OK, "up api")
	c.muster(exit.OK, "app pause shop/api")

	c.muster(exit.Wait, "up web --acknowledge PATH_OPENED"+wait,
		"note: shop.localhost keeps its allowed networks until the update has succeeded", "not to avoid that, run")
}

func TestUp_DoesNotAdviseStartFirstForAServiceWithData(t *testing.T) {
	const file = "services: {db: {image: minimal, command: %s, volumes: ['data:/data'], x-muster: {stable_for: 0s}}}\n" +
		"volumes: {data: }"
	c := newCluster(t, 1)
	c.enter("shop", fmt.Sprintf(file, "one"))
	c.muster(exit.OK, "up"+wait)
	c.write("compose.yaml", fmt.Sprintf(file, "two"))

	c.muster(exit.OK, "up --plan", "stops first", "not start-first")
}

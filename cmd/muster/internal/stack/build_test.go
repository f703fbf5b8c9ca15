package stack_test

import (
	"fmt"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// useOwnStorage gives buildah an empty cache.
func (c *cluster) useOwnStorage() {
	dir := c.t.TempDir()
	c.write(dir+"/storage.conf", fmt.Sprintf("[storage]\ndriver = 'vfs'\ngraphroot = '%s/graph'\nrunroot = '%[1]s/run'\n", dir))
	c.t.Setenv("CONTAINERS_STORAGE_CONF", dir+"/storage.conf")
}

func TestBuild_GetsItsOwnArgumentsFromTheCache(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "buildah")
	c := newCluster(t, 1)
	c.useOwnStorage()
	c.enter("shop", `services:
  web: {build: {context: ., args: [API]}, command: serve, scale: 0}
-- Dockerfile --
ARG API=unset
FROM scratch AS base
COPY . /
ARG API
ARG URL=api-${API}
label A=b \
# a comment
    url=$URL
FROM base
CMD serve
-- Dockerfile.dockerignore --
ignored
`)
	for _, value := range []string{"sandbox", "live", "sandbox", "unset"} {
		c.env["API"] = value
		if value == "unset" {
			delete(c.env, "API")
		}
		c.muster(exit.OK, "compose build --builder buildah")
		c.muster(exit.OK, "image show shop.web -o json", "api-"+value)
	}
	before := c.muster(exit.OK, "image show shop.web -o json")
	c.write("ignored", "new")
	c.muster(exit.OK, "compose build --builder buildah")
	if c.muster(exit.OK, "image show shop.web -o json") != before {
		t.Error("an unchanged build has made another image")
	}
}

func TestDockerBuild_IsNotDeployedAgainAfterItsRejection(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", "services: {web: {build: ., command: serve, x-muster: {stable_for: 0s, drain_for: 0s}}}\n-- Dockerfile --")
	c.addBuilder("docker", changingDocker)
	const up = "up --builder docker" + wait
	c.setDockerImage("0", "one")
	c.muster(exit.OK, up)
	c.setDockerImage("0", "two")
	c.muster(exit.Usage, up+" --rehearse --accept shop.9", "~ image", "has no rehearsal")
	c.muster(exit.OK, "compose up -d", "no changes")
	c.muster(exit.OK, "compose up --plan --rehearse --accept shop.9", "~ image")
	c.muster(exit.OK, up, "~ image")
	c.muster(exit.OK, "app rollback shop/web --wait")
	c.muster(exit.OK, "compose scale web=2", "web keeps its present image", "not ~ image")
}

func TestBuild_WithBuildah(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "buildah")
	c := newCluster(t, 1)
	c.useOwnStorage()
	c.enter("shop", `services:
  web:
    image: shop-web
    command: serve
    scale: 0 # simulated nodes run no OCI image
    build:
      context: app
      target: live
      args: {FILE: "${FILE:-a}"}
      dockerfile_inline: |
        FROM scratch AS live
        ARG FILE
        COPY $$FILE /serve
        FROM scratch
        COPY absent /
  worker: {image: shop-web, command: work, scale: 0}
-- app/a --
one
`)
	const up = "up --builder buildah"
	c.muster(exit.NotFound, "up --no-build", "was never built")
	c.muster(exit.OK, up, "2 to create", "+ worker shop.web")
	c.muster(exit.OK, up, "no changes")
	c.env["FILE"] = "b"
	c.muster(exit.Usage, up, "compose.yaml:6: services.web.build: buildah build failed")
	c.muster(exit.OK, "up --no-build", "it keeps version 1")
	c.write("app/b", "two")
	c.muster(exit.OK, up, "2 to update", "~ image")
}

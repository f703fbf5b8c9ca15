package stack_test

import (
	"fmt"
	"testing"
)

func TestBuild_WithBuildah(t *testing.T) {
	c := newCluster(t, 1)
	dir := t.TempDir()
	c.write(dir+"/storage.conf", fmt.Sprintf("[storage]\ndriver = 'vfs'\ngraphroot = '%s/graph'\nrunroot = '%[1]s/run'\n", dir))
	t.Setenv("CONTAINERS_STORAGE_CONF", dir+"/storage.conf")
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
	c.muster(3, "up --no-build", "was never built")
	c.muster(0, up, "2 to create", "+ worker shop.web")
	c.muster(0, up, "no changes")
	c.env["FILE"] = "b"
	c.muster(2, up, "compose.yaml:6: services.web.build: buildah build failed")
	c.muster(0, "up --no-build", "it keeps version 1")
	c.write("app/b", "two")
	c.muster(0, up, "2 to update", "~ image")
}

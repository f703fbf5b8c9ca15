package stack_test

import (
	"io"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/cli"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// watchedOutput calls act when a write has the text.
type watchedOutput struct {
	strings.Builder
	text string
	act  func()
}

func (w *watchedOutput) Write(p []byte) (int, error) {
	if strings.Contains(string(p), w.text) {
		w.act()
	}
	return w.Builder.Write(p)
}

func TestBuild_OfAnotherCheckoutIsNotDeployed(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "buildah")
	c := newCluster(t, 1)
	c.useOwnStorage()
	c.enter("shop", `services:
  web: {build: mine, command: serve, scale: 0}
-- mine/Dockerfile --
FROM scratch
COPY Dockerfile /mine
-- theirs/Dockerfile --
FROM scratch
COPY Dockerfile /theirs
`)
	said := &watchedOutput{text: "1 to create"}
	said.act = func() { c.muster(exit.OK, "image build theirs --as shop.web --builder buildah") }
	code := cli.Main(t.Context(), strings.Fields("up --builder buildah"),
		cli.Std{Program: "muster", In: strings.NewReader(""), Out: io.Discard, Err: said, LookupEnv: c.lookUp})
	if code != exit.Conflict || !strings.Contains(said.String(), "has replaced the image shop.web") {
		t.Fatalf("exit code %d:\n%s", code, said)
	}
	c.muster(exit.OK, "up --builder buildah", "1 to create")
}

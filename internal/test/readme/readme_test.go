package readme_test

import (
	"log"
	"os"
	"testing"

	"github.com/muster-cloud/muster/internal/test/checkout"
	"github.com/muster-cloud/muster/internal/test/isolate"
	"github.com/muster-cloud/muster/internal/test/program"
	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestMain(m *testing.M) {
	tier.Default(tier.Quick, tier.Root, "systemd-nspawn", "busybox", "nft", "curl")
	if _, err := program.Path(); err != nil {
		log.Fatal(err)
	}
	os.Exit(isolate.Run(m, isolate.Options{Around: func(run func() int) int { return program.InOwnHome(run) }}))
}

// TestManual_README runs the commands and GraphQL operations of the README, and then the tabs of the playground.
func TestManual_README(t *testing.T) {
	c := checkout.FollowPage(t, "README.md")
	c.RepeatStoryAfterRestart()
	c.EndStory()
	c.Playground().RunTabs((*checkout.Playground).Deploy)
}

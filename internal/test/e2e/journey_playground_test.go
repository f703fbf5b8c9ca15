package e2e_test

import (
	"os"

	"github.com/muster-cloud/muster/internal/test/checkout"
)

func (j *journey) runPlaygroundTabs() {
	p := checkout.NewPlayground(j.t,
		"nsenter", "--net=/run/netns/"+j.net.host(laptop), "curl", "--cacert", os.Getenv("MUSTER_CA"),
		"-H", "Authorization: Bearer "+os.Getenv("MUSTER_KEY"), os.Getenv("MUSTER_SERVER")+"/graphql")
	p.RunTabs((*checkout.Playground).Deploy)
}

package stack_test

import (
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

const twoWritersRisk = "VOLUME_SHARED:rows"

// Each command shows the server's risk, and passes only with --acknowledge or the answer on a terminal.
func TestRisks_EveryCommandAsksInTheSameWay(t *testing.T) {
	const deploy = "deploy db --image stand-in --skip-image-check --check none --stable-for 0s --drain-for 0s" + wait + " "
	for _, test := range []struct {
		name     string
		setUp    []string
		command  string
		wantRisk string
	}{
		{
			name:     "deploy",
			setUp:    []string{deploy + "--volume rows:/data"},
			command:  "deploy db --replicas 2",
			wantRisk: twoWritersRisk,
		},
		{
			name:     "a second volume in place of the first",
			setUp:    []string{deploy + "--volume rows:/data"},
			command:  "deploy db --volume logs:/logs",
			wantRisk: "VOLUME_LEFT_BEHIND:rows",
		},
		{
			name:     "app scale",
			setUp:    []string{deploy + "--volume rows:/data"},
			command:  "app scale db 2",
			wantRisk: twoWritersRisk,
		},
		{
			name: "app rollback",
			setUp: []string{
				deploy + "--volume rows:/data",
				deploy + "--volume rows:/data:ro --replicas 2",
			},
			command:  "app rollback db",
			wantRisk: twoWritersRisk,
		},
		{
			name:     "node remove",
			setUp:    []string{"instance launch --type NANO --name box" + wait},
			command:  "node remove n0",
			wantRisk: "NODE_IN_USE:n0",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			prepare := func() *cluster {
				c := newCluster(t, 1)
				for _, line := range test.setUp {
					c.muster(exit.OK, line)
				}
				return c
			}
			c := prepare()
			c.muster(exit.Conflict, test.command, "to avoid that", "needs --acknowledge "+test.wantRisk)
			c.muster(exit.Conflict, test.command+" --acknowledge "+test.wantRisk+"-other", test.wantRisk)
			c.muster(exit.Usage, test.command+" --acknowledge VOLUME_SHARD", "is not the code")
			c.muster(exit.Usage, test.command+" --acknowledge VOLUME_SHARD:rows", "is not the code")
			c.onTerminal(exit.Conflict, test.command, "n", "Continue? [y/N]", "nothing has changed")
			c.onTerminal(exit.OK, test.command, "y", "Continue? [y/N]")

			prepare().muster(exit.OK, test.command+" --acknowledge "+test.wantRisk)
		})
	}
}

func TestUp_YesAcceptsNoRisk(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", `services: {db: {image: stand-in, scale: 2, volumes: ["rows:/data"]}}
volumes: {rows: {}}`)
	c.muster(exit.OK, "up --plan -o json", `"risk": "VOLUME_SHARED:shop.rows"`)
	c.muster(exit.Conflict, "up --yes", "needs --acknowledge VOLUME_SHARED:shop.rows")
	c.muster(exit.NotFound, "app show shop/db")
	c.muster(exit.OK, "up --acknowledge VOLUME_SHARED:shop.rows")
}

func TestAppScale_AdvisesTheComposeFileForAComposeService(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", `services: {db: {image: stand-in, volumes: ["rows:/data"]}}
volumes: {rows: {}}`)
	c.muster(exit.OK, "up")
	c.muster(exit.Conflict, "app scale shop/db 2", "x-muster: {shared: true}", "not --volume")
}

func TestUp_ASharedVolumeIsNoRisk(t *testing.T) {
	for name, file := range map[string]string{
		"a named volume": `services: {web: {image: stand-in, scale: 2, volumes: ["uploads:/uploads"]}}
volumes: {uploads: {x-muster: {shared: true}}}`,
		"an anonymous volume": `services:
  web: {image: stand-in, scale: 2, volumes: [{type: volume, target: /uploads, x-muster: {shared: true}}]}`,
		"a bind mount": `services:
  web: {image: stand-in, scale: 2, volumes: [{type: bind, source: ./uploads, target: /uploads,
    bind: {create_host_path: true}, x-muster: {shared: true}}]}`,
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 1)
			c.enter("shop", file)
			c.muster(exit.OK, "up", "not warning:")
		})
	}
}

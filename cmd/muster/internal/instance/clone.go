package instance

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

const cloneLong = `Clone a persistent instance while it runs. The server backs up the original, and
restores that backup into new volumes. The clone starts with its own host name, machine
id and ssh host keys.

muster copies the root volume, the volumes that only the original uses, the size and the
settings. It does not copy services, forwarded ports, domains or --protected. It also
leaves out shared volumes, bind mounts and devices. If the original has any of those
three, the clone stays stopped.`

type cloneFlags struct {
	input    model.CloneInstanceInput
	node     string
	keyFiles []string
	wait     kit.WaitFlags
}

func cloneCommand(cli *kit.CLI) *cobra.Command {
	var o cloneFlags
	c := &cobra.Command{
		Use:        "clone INSTANCE NAME",
		SuggestFor: []string{"copy"},
		Short:      "Clone a persistent instance with its volumes",
		Long:       cloneLong,
		Example:    "  muster instance clone dev test --wait\n  muster instance clone dev ann --ssh-key ann.pub --wait",
		Args:       kit.ExactArgs(2, "an instance and a name for its clone"),
		RunE: func(c *cobra.Command, args []string) error {
			o.input.ID, o.input.Name = model.InstanceID(args[0]), args[1]
			return o.run(c.Context(), cli)
		},
	}
	f := c.Flags()
	f.StringVar(&o.node, "node", "",
		"`NODE` of the clone, by id or uid; if unset, the original's node, or else any node with capacity")
	f.StringArrayVar(&o.keyFiles, "ssh-key", nil,
		"`FILE` with public keys that may log in as root, in place of the original's; may be repeated")
	f.StringVar(&o.input.RequestID, "request-id", "",
		"idempotency `KEY`: a repeated request with the same key returns the same clone; if unset, random")
	o.wait.Declare(f)
	o.wait.Timeout = time.Hour // the first backup of a large system takes long
	f.Lookup("wait-timeout").DefValue = o.wait.Timeout.String()
	return c
}

func (o *cloneFlags) run(ctx context.Context, cli *kit.CLI) (err error) {
	o.input.NodeID = flagvalue.NilIfEmpty(o.node)
	if o.input.SSHKeys, err = readSSHKeys(o.keyFiles); err != nil {
		return err
	}
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	i, err := api.CloneInstance(ctx, o.input)
	if err != nil {
		return err
	}
	if len(o.keyFiles) > 0 {
		cli.Notify("warning: %s has the passwords and secrets of %s", i.Name, o.input.ID)
	}
	consent.PrintInstanceWarnings(ctx, cli, api, i.ID)
	goal := await.InstanceRunning
	if i.Desired == model.WantStopped {
		goal = await.InstanceCloned
	}
	return finishInstance(ctx, cli, api, i, newWait(o.wait, goal))
}

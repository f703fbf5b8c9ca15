//go:build linux && !client

package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/cluster"
	"github.com/muster-cloud/muster/cmd/muster/internal/daemon"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/stack"
)

const firstSteps = `To begin, start a cluster on this machine as root, and deploy an app in a second terminal:

  muster dev
  muster deploy web --image nginx --publish 8080 --wait`

// daemonCommands returns the commands that make this machine a part of a cluster.
func daemonCommands(cli *kit.CLI) []*cobra.Command {
	return []*cobra.Command{
		daemon.DevCommand(cli, deployFile), withVerbs(daemon.ServerCommand(cli), cluster.ServerCommands(cli)...),
		daemon.AgentCommand(cli), daemon.DoctorCommand(cli),
	}
}

// deployFile lets `muster dev --up` use the code of `muster up`.
func deployFile(ctx context.Context, std kit.Std, server *kit.Endpoint, file string) (daemon.DeployedFile, error) {
	result, err := stack.Deploy(ctx, std, server, file)
	return daemon.DeployedFile{
		Project:   result.Project,
		Status:    result.Status,
		Apps:      result.Apps,
		Addresses: result.Addresses,
	}, err
}

// runShim runs `muster shim`. It is not in the tree of commands, because building that would delay each launch.
func runShim(args []string) (status int, isShim bool) {
	if len(args) == 0 || args[0] != "shim" {
		return 0, false
	}
	return daemon.Shim(args[1:]), true
}

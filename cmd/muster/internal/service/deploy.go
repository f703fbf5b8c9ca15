package service

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/imagepull"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
)

const deployLong = `Run a program as a service in an instance. The node puts the program's files into the
instance, runs COMMAND, checks its health, and restarts it as --restart says. The files
come from --url, or from this machine with --upload.

To use an existing instance, name it with --instance. To launch a new one, give its size
with --type, or with --cpus and --memory. A new instance is terminated when you remove
the service, but its volumes remain.

Without --url and --upload, the service runs the entrypoint of the container image in
--image, which the server pulls if necessary. The image then also supplies the defaults
for COMMAND, --user, --dir, --port, --stop-signal and --check.

%s
` + registerKeys + `

--file reads all these settings from YAML, with the field names of DeployServiceInput in
the GraphQL schema. In the file, --url is called deployUrl, and the restart policy is an
object. Write cpus, memory, disk and upload as you would for the flags. Flags override
the file, except that checks, entries, volumes, labels and environment variables are
added to those in the file.`

const registerKeys = `--register KEY=VALUE,… publishes the service in the discovery feed while it is healthy,
so that load balancers and other clients can find it. The keys are:
  cluster= protocol= service= address= port= priority= ttl= annotation.KEY=`

const deployExamples = `  muster service deploy web --type NANO --url https://example.org/web.tar.gz --sha256 9f86d0… \
    --port 8080 --publish any --check 'kind=http path=/healthz interval=5s' --wait -- ./web -listen :8080
  muster service deploy site --type SMALL --image nginx --publish any --wait
  muster service deploy files --instance i-7 --port 80 --publish 30080 -- httpd -f -p 80 -h /srv
  DB_PASSWORD=… muster service deploy api --instance i-7 --env DB_PASSWORD --env-file api.env -- /opt/api
  muster service deploy shop --cpus 1.5 --memory 3G --volume shop:/data --upload ./build -- ./shop
  muster service deploy -f web.yaml --wait`

func serviceDeployCommand(cli *kit.CLI) *cobra.Command {
	var d spec.ServiceFlags
	var ifMissing bool
	c := &cobra.Command{
		Use: "deploy [NAME] [-- COMMAND...]", Short: "Deploy a service into an instance",
		Long:    fmt.Sprintf(deployLong, spec.DescribeChecks(false)),
		Example: deployExamples,
		RunE: func(c *cobra.Command, args []string) error {
			name, command, err := spec.SplitNameAndCommand(c, args)
			if err != nil {
				return err
			}
			spec.NoteLostQuotes(cli, d.Checks)
			input, err := d.BuildInput(cli, c.Flags(), name, command)
			if err != nil {
				return err
			}
			input.IfMissing = input.IfMissing || ifMissing
			if err := spec.ReadSecrets(&d.Origin, d.File, input.Runtime.Secrets); err != nil {
				return err
			}
			mounts, err := spec.ReadLocalMounts(cli, &d.Origin, d.File, input.Runtime.MountFiles)
			if err != nil {
				return err
			}
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			if err := mounts.Upload(c.Context(), cli, api); err != nil {
				return err
			}
			if d.Upload != "" {
				if err := spec.UploadFiles(c.Context(), cli, api, d.Upload, &input); err != nil {
					return err
				}
			}
			ctx := c.Context()
			service, err := imagepull.CallAfterPull(ctx, cli, api, input.Image, func() (*client.Service, error) {
				service, outcome, err := api.DeployServiceWithOutcome(c.Context(), input)
				if err != nil {
					return nil, err
				}
				consent.PrintWarnings(cli, outcome.Warnings)
				consent.PrintDifferences(cli, service.Name, service.ID, outcome.Differences)
				return service, nil
			})
			if err != nil {
				return d.Origin.ExplainError(err)
			}
			printWarnings(c.Context(), cli, api, service)
			return finishService(c.Context(), cli, api, service, newWait(d.Wait, await.ServiceHealthy))
		},
	}
	d.Declare(c.Flags())
	d.Launch.DeclareProject(c.Flags())
	c.Flags().BoolVar(&ifMissing, "if-missing", false,
		"if a deployed service has the name, print how it differs instead of deploying another")
	return c
}

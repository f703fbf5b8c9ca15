package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/buildversion"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/hidden"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/remote"
	"github.com/muster-cloud/muster/model"
)

const recoveryNextSteps = `
Access keys work as before. A pipeline that deploys by ssh needs these again:
  its user on this machine, with its line in authorized_keys and its rule in sshd_config.d
  this machine's address in MUSTER_SERVER
  this machine's line of your known_hosts
`

const recoveryRefused = "muster backup recover has failed there, and has said why above"

// recoveryFlags are those of `muster init --recover`.
type recoveryFlags struct {
	set         *pflag.FlagSet
	place, from string
	yes         bool
}

func (r *recoveryFlags) declare(f *pflag.FlagSet) {
	r.set = f
	f.StringVar(&r.place, "recover", "",
		"bring back the cluster from the `DESTINATION` of muster backup setup, on a blank machine")
	f.StringVar(&r.from, "from", "", "with --recover: `NAME` of the server's backup, in place of the proposed one")
	f.BoolVarP(&r.yes, "yes", "y", false, "with --recover: don't ask whether the previous cluster is gone")
}

func (m *firstMachine) nextSteps() string {
	if m.recovery.place != "" {
		return recoveryNextSteps
	}
	return initNextSteps
}

// startOrRecover logs in also after a recovery that has left something out, because a person needs the cluster then.
func (m *firstMachine) startOrRecover(ctx context.Context) error {
	switch r := m.recovery; {
	case r.place == "" && (r.set.Changed("recover") || r.from != ""):
		return exit.UsageError("give --recover the destination that muster backup setup has printed")
	case r.place == "":
		return m.run(ctx)
	case m.wantsUpgrade:
		return exit.UsageError("--recover cannot be combined with --upgrade; recover first")
	}
	outcome, err := m.recoverCluster(ctx)
	if err != nil {
		return err
	}
	m.flags.packages = "" // it is installed
	if err := m.run(ctx); err != nil || !outcome.Failed {
		return err
	}
	return errors.New("you are logged in, but not everything is back: correct the problems above, and run this again")
}

func (m *firstMachine) recoverCluster(ctx context.Context) (outcome remote.RecoveryOutcome, err error) {
	call, err := m.describeRecovery(ctx)
	if err != nil {
		return outcome, err
	}
	isBegun, err := m.prepareBlank(ctx)
	if err != nil {
		return outcome, err
	}
	if !isBegun && !m.recovery.yes {
		if err := m.confirmRecovery(ctx, call); err != nil {
			return outcome, err
		}
	}
	m.begin("recover the cluster")
	outcome, err = m.runRecovery(ctx, call)
	if err == nil && outcome.Failed && !outcome.HasJoined {
		err = model.Errorf(model.Conflict, recoveryRefused)
	}
	return outcome, err
}

// describeRecovery reads the key, and takes the credentials of a bucket from this computer.
func (m *firstMachine) describeRecovery(ctx context.Context) (call remote.Recovery, err error) {
	call.Args = []string{"--yes", "--from=" + m.recovery.from, "--", m.recovery.place}
	isBucket := strings.HasPrefix(m.recovery.place, "s3://")
	if !isBucket && !strings.HasPrefix(m.recovery.place, "/") {
		return call, exit.UsageError("--recover takes s3://BUCKET/PREFIX, or an absolute path on the machine")
	}
	call.Env = map[string]string{}
	for name := range strings.FieldsSeq("ACCESS_KEY_ID SECRET_ACCESS_KEY SESSION_TOKEN ENDPOINT_URL_S3 ENDPOINT_URL " +
		"REGION DEFAULT_REGION") {
		if value, _ := m.Std.LookupEnv("AWS_" + name); isBucket && value != "" {
			call.Env["AWS_"+name] = value
		}
	}
	if isBucket && call.Env["AWS_SECRET_ACCESS_KEY"] == "" && !strings.Contains(m.recovery.place, "credentials=") {
		return call, exit.UsageError("the bucket needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	call.Key, err = hidden.ReadBackupKey(ctx, m.CLI)
	return call, err
}

// prepareBlank installs muster and restic, and starts nothing. It reports whether the recovery has begun before.
func (m *firstMachine) prepareBlank(ctx context.Context) (isBegun bool, err error) {
	m.begin("check the machine")
	login, err := remote.ExamineBlank(ctx, m.tunnel.Login(), m.begin)
	if err != nil {
		return false, err
	}
	defer login.Close()
	site := login.Site
	runsCluster := site.Version != "" && site.HasCluster
	if site.Version == buildversion.Current() || runsCluster {
		return site.HasCluster, login.Start(m.begin)
	}
	payload, err := remote.Choose(login.Facts, m.flags.packages)
	if err != nil {
		return false, err
	}
	return false, login.Install(ctx, payload, m.begin)
}

// confirmRecovery shows the plan, and asks.
func (m *firstMachine) confirmRecovery(ctx context.Context, call remote.Recovery) error {
	call.Args = slices.Insert(slices.Clone(call.Args), 0, "--plan")
	outcome, err := m.runRecovery(ctx, call)
	if err != nil {
		return err
	}
	if outcome.Failed {
		return model.Errorf(model.Conflict, recoveryRefused)
	}
	return consent.Require(ctx, m.CLI,
		"If the cluster still runs, both would run its jobs and call other services.\nAre all its machines gone?",
		model.Errorf(model.Conflict, "nothing was recovered: add --yes if all machines of the cluster are gone"))
}

func (m *firstMachine) runRecovery(ctx context.Context, call remote.Recovery) (remote.RecoveryOutcome, error) {
	return remote.Recover(ctx, m.tunnel.Login(), call, func(line string) {
		_, _ = fmt.Fprintln(m.Std.Err, output.OneLine(line))
	})
}

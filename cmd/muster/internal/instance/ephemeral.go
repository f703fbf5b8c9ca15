package instance

import (
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/model"
)

// ephemeralFlags are the flags of a launch whose instance runs only once.
type ephemeralFlags struct {
	ephemeral, attach bool
	stdin             bool
	maxLifetime       time.Duration
}

func (e *ephemeralFlags) declare(f *pflag.FlagSet) {
	f.BoolVar(&e.ephemeral, "ephemeral", false, "run the command once, and terminate the instance when it ends")
	f.DurationVar(&e.maxLifetime, "max-lifetime", 0,
		"with --ephemeral: terminate the instance this long after a node has taken it")
	f.BoolVar(&e.attach, "attach", false, "with --ephemeral: pass on the command's output and its exit code")
	f.BoolVarP(&e.stdin, "stdin", "i", false, "with --attach: pass standard input to the command")
}

func (e *ephemeralFlags) applyTo(f *pflag.FlagSet, in *model.LaunchInstanceInput) error {
	if f.Changed("ephemeral") {
		in.Ephemeral = e.ephemeral
	}
	if f.Changed("max-lifetime") {
		in.MaxLifetime = &e.maxLifetime
	}
	if in.Attach && !e.attach {
		return exit.UsageError("the file sets attach, which is an option of this command; pass --attach")
	}
	in.Attach = e.attach
	file, _ := f.GetString("file") // the flag exists
	switch {
	case e.stdin && !e.attach:
		return exit.UsageError("--stdin needs --ephemeral and --attach")
	case e.stdin && file == "-":
		return exit.UsageError("--stdin and --file - would both read standard input; give the file by its name")
	case !e.attach:
		return nil
	case !in.Ephemeral:
		return exit.UsageError("--attach needs --ephemeral; for another instance, use muster logs --follow")
	case in.IfMissing:
		return exit.UsageError("--attach must launch its own instance, which Ctrl-C terminates; leave out --if-missing")
	}
	return nil
}

// IsAttached reports whether a command is a launch with --attach. Its exit codes are those of the instance's command.
func IsAttached(c *cobra.Command) bool {
	isAttached, _ := c.Flags().GetBool("attach") // false for a command without the flag
	return isAttached && c.CommandPath() == "muster instance launch"
}

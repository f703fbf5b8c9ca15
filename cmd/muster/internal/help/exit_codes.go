package help

import (
	"strings"

	"github.com/spf13/cobra"
)

const exitCodesText = `muster's exit codes, for scripts:

    0  success
    1  other failure
    2  invalid command line, setting or input
    3  the node, instance, service or other object does not exist
    4  conflict with the current state, or the object exists already
    5  no node has enough free resources
    6  the server cannot be reached or is temporarily unavailable: try again
    7  --wait: another status was reached, or the time ran out
    8  muster cluster health: the cluster has a problem; muster doctor: a check is FAIL
    9  muster render: the guard kept the old file, or old entries in it
   10  muster render: the check of the new text failed
   11  muster render: the reload failed; the refused file was taken back
   12  muster server, only under systemd: the server was removed from its cluster
  130  interrupted, for example by Ctrl-C

muster exec, muster run and muster instance launch --attach exit with the exit code of the
command, or with 128 plus the signal number if a signal killed it. Otherwise:

  125  muster failed, lost output, or ended an attached command, as at --max-lifetime
  126  the command could not be run
  127  the command was not found

An error goes to standard error, as muster: PROBLEM; NEXT STEP. Other lines can come
before or after it.
`

// ExitCodesTopic is the help topic `muster help exit-codes`.
func ExitCodesTopic() *cobra.Command {
	return &cobra.Command{Use: "exit-codes", Short: "Meaning of the exit codes", Long: strings.TrimSpace(exitCodesText)}
}

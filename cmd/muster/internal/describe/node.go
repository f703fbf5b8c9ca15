package describe

import (
	"fmt"
	"io"
	"time"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

// PrintConditions prints the problems of nodes, each with the command that repairs it. Nothing is shortened, so
// that the command can be copied.
func PrintConditions(cli *kit.CLI, w io.Writer, conditions []model.NodeCondition) {
	color := cli.Painter()
	for _, c := range conditions {
		about := ""
		if c.Object != "" {
			about = ", " + c.Object
		}
		_, _ = fmt.Fprintf(w, "\n%s on node %s%s, since %s\n", color(c.Code),
			output.OneLine(string(c.Node)), output.OneLine(about), output.FormatSince(time.Now(), &c.Since))
		_, _ = fmt.Fprintln(w, "  "+output.OneLine(c.Message))
		if c.Fix != "" {
			_, _ = fmt.Fprintln(w, "  there, as root: "+output.OneLine(c.Fix))
		}
	}
}

// DegradesNode reports whether `muster why` calls a node with this condition DEGRADED.
func DegradesNode(c model.NodeCondition) bool {
	return !c.Notice && !naming.IsInstanceID(c.Object) && !naming.IsServiceID(c.Object)
}

package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// printNodeConditions prints the problems of nodes, each with the command that repairs it. Nothing is shortened, so
// that the command can be copied.
func (a *app) printNodeConditions(w io.Writer, conditions []model.NodeCondition) {
	color := a.painter()
	for _, c := range conditions {
		about := ""
		if c.Object != "" {
			about = ", " + c.Object
		}
		_, _ = fmt.Fprintf(w, "\n%s on node %s%s, since %s\n", color(c.Code),
			oneLine(string(c.Node)), oneLine(about), since(time.Now(), &c.Since))
		_, _ = fmt.Fprintln(w, "  "+oneLine(c.Message))
		if c.Fix != "" {
			_, _ = fmt.Fprintln(w, "  there, as root: "+oneLine(c.Fix))
		}
	}
}

// conditionCodes lists the problems of a node in a table cell.
func conditionCodes(n *client.Node) string {
	var codes []string
	for _, c := range n.Conditions {
		codes = append(codes, c.Code)
	}
	return strings.Join(slices.Compact(codes), " ")
}

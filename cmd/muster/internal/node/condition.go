package node

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/client"
)

// conditionCodes lists the problems of a node in a table cell.
func conditionCodes(n *client.Node) string {
	var codes []string
	for _, c := range n.Conditions {
		codes = append(codes, c.Code)
	}
	return strings.Join(slices.Compact(codes), " ")
}

package consent

import (
	"cmp"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// PrintDifferences says how the object that --if-missing has found differs from the request. It prints nothing if the
// object is as requested.
func PrintDifferences[ID ~string](cli *kit.CLI, name string, id ID, differences []model.FieldChange) {
	if len(differences) == 0 {
		return
	}
	text := ""
	for _, difference := range differences {
		from, to := cmp.Or(difference.From, "none"), cmp.Or(difference.To, "none")
		text += "\n  " + output.OneLine(difference.Field+": "+from+", requested: "+to)
	}
	cli.Notify("%s (%s) already exists and was not changed, but differs from the request:%s", name, id, text)
}

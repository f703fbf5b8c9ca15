package volumefill

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/muster-cloud/muster/model"
)

// outcomeQuestion asks Describe only for the outcome of the last fill, which needs no survey and no list of files.
const outcomeQuestion = "{}"

// outcome has the fields of a record that say how the last fill has ended.
type outcome struct {
	Current  string   `json:"current,omitempty"`
	Withheld []string `json:"withheld,omitempty"`
}

// readOutcome returns the zero outcome for a volume without a record.
func readOutcome(dir string) (last outcome, err error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return last, err
	}
	defer root.Close()
	if err := (&volume{Root: root}).decodeFile(recordName, &last); !errors.Is(err, fs.ErrNotExist) {
		return last, err
	}
	return last, nil
}

// Withheld returns the paths because of which the last fill of the volume at dir was not applied.
func Withheld(dir string) []string {
	last, _ := readOutcome(dir) // the next fill reports a damaged record
	return last.Withheld
}

// CheckApplied returns CONFLICT, with a *Conflict, if the node has refused the changes of the plan.
func (p *Plan) CheckApplied(ctx context.Context) error {
	if p.First || p.outdated || p.manifest.ID == "" || !p.HasChanges() {
		return nil
	}
	var last outcome
	err := p.remote.ask(ctx, []byte(outcomeQuestion), &last)
	if err != nil || last.Current != p.manifest.ID || len(last.Withheld) == 0 {
		return err
	}
	return model.Errorf(model.Conflict, "%w", &Conflict{last.Withheld})
}

package volumes

import (
	"bytes"
	"compress/gzip"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/model"
)

// filledNode has one instance with a local path in the volume site.
type filledNode struct {
	Node
	status model.InstanceStatus
}

func (*filledNode) Assignments() (*model.Assignments, time.Time) {
	i := &model.Assignment{ID: "i-1", Machine: "m"}
	i.Runtime.VolumeFills = []model.VolumeFill{{Volume: "absent"}, {Volume: "site"}}
	return &model.Assignments{Instances: []*model.Assignment{i}}, time.Now()
}

func (n *filledNode) AcceptedReport() *model.ReportInstancesInput {
	return &model.ReportInstancesInput{Instances: []model.InstanceReportInput{{Machine: "m", Status: n.status}}}
}

type volumesAt struct {
	*nspawn.Driver
	dir string
}

func (d volumesAt) VolumesDir() (string, error) { return d.dir, nil }

func TestFindWithheld(t *testing.T) {
	const withheld = `{"withheld":["app.db"]}`
	node, dir := &filledNode{}, t.TempDir()
	p := New(node, Options{Driver: volumesAt{dir: dir}})
	for _, step := range []struct {
		name, record string
		status       model.InstanceStatus
		holds        bool
	}{
		{"before the fill", "{}", model.Provisioning, false},
		{"after the launch", withheld, model.Running, true},
		{"after a stop", withheld, model.Stopped, false},
		{"after a start", withheld, model.Running, true},
		{"after the fill of another app", "{}", model.Running, false},
	} {
		var record bytes.Buffer
		w := gzip.NewWriter(&record)
		_, err := w.Write([]byte(step.record))
		err = errors.Join(err, w.Close(), os.MkdirAll(dir+"/site", 0o700))
		if err = errors.Join(err, os.WriteFile(dir+"/site/last-fill.json.gz", record.Bytes(), 0o600)); err != nil {
			t.Fatal(err)
		}
		node.status = step.status
		found := p.FindWithheld()
		holds := len(found) == 1 && found[0].Code == model.FilesWithheld && found[0].Object == "i-1" &&
			strings.Contains(found[0].Message, `"app.db"`)
		if holds != step.holds || !holds && len(found) > 0 {
			t.Errorf("%s: %+v", step.name, found)
		}
	}
}

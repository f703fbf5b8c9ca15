package model_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
)

func TestVolumeJob_HasACodeAlsoFromOlderReleases(t *testing.T) {
	for _, c := range []struct {
		code, want model.ReasonCode
		text       string
	}{
		{"", model.BecauseDiskFull, "write a: no space left on device"},
		{"", model.BecauseNodeReturned, "node n1 has returned with its data, so no backup was needed"},
		{"", "", "its node is gone"},
		{model.BecauseNodeReturned, model.BecauseNodeReturned, "in other words"},
		{model.BecauseTaskFailed, model.BecauseTaskFailed, `it cannot read "no space left on device"`},
	} {
		job := model.VolumeJob{Status: model.JobFailed, StatusReason: c.text, ReasonCode: c.code}
		if job.FailureCode() != c.want || job.IsWithdrawn() != (c.want == model.BecauseNodeReturned) {
			t.Errorf("%q: code = %q, withdrawn = %t, want %q", c.text, job.FailureCode(), job.IsWithdrawn(), c.want)
		}
		report := model.ReportInstancesInput{UID: "n", Incarnation: 1, Sequence: 1}
		report.VolumeTasks = []model.VolumeTaskResult{{Failure: c.text, FailureCode: c.code}}
		if err := report.Validate(); err != nil || report.VolumeTasks[0].FailureCode != c.want {
			t.Errorf("%q: reported code = %q, %v, want %q", c.text, report.VolumeTasks[0].FailureCode, err, c.want)
		}
	}
}

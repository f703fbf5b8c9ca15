package spec_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/model"
)

// An update has the settings whose flags were given, also with a zero value, and no others.
func TestBuildUpdateInput_HasOnlyTheGivenFlags(t *testing.T) {
	for _, test := range []struct {
		flag string
		want model.UpdateServiceInput
	}{
		{"--port=81", model.UpdateServiceInput{Port: new(81)}},
		{"--publish=none", model.UpdateServiceInput{Ports: []model.PortMapping{}}},
		{"--check=none", model.UpdateServiceInput{Checks: []model.Check{}}},
		{"--register=none", model.UpdateServiceInput{RegisterWhenStable: []model.RegistrationSpec{}}},
		{"--stable-for=1m", model.UpdateServiceInput{StableFor: new(time.Minute)}},
		{"--require-reachable=false", model.UpdateServiceInput{RequireReachable: new(false)}},
		{"--address=db.example", model.UpdateServiceInput{Address: new("db.example")}},
		{"--node=", model.UpdateServiceInput{NodeID: new("")}},
		{"--remove-after=0s", model.UpdateServiceInput{RemoveAfter: new(time.Duration(0))}},
		{"--label=team=shop", model.UpdateServiceInput{SetLabels: model.Map{"team": "shop"}}},
	} {
		t.Run(test.flag, func(t *testing.T) {
			var flags spec.RegisterFlags
			set := pflag.NewFlagSet("update", pflag.ContinueOnError)
			flags.DeclareForUpdate(set)
			if err := set.Parse([]string{test.flag}); err != nil {
				t.Fatal(err)
			}

			got, err := flags.BuildUpdateInput(set, "")

			if diff := cmp.Diff(test.want, got); err != nil || diff != "" {
				t.Errorf("error = %v, update (-want +got):\n%s", err, diff)
			}
		})
	}
}

// A registration without labels keeps those of the service, so only given labels can differ.
func TestDifferingSettings_NamesEachDifference(t *testing.T) {
	service := &client.Service{}
	service.Port, service.Labels = 80, model.Map{"team": "shop"}
	other := model.RegisterServiceInput{Port: 81, RemoveAfter: time.Hour, Labels: model.Map{}}

	if got := spec.DifferingSettings(model.RegisterServiceInput{Port: 80}, service); got != nil {
		t.Errorf("the same settings differ in %q", got)
	}
	if diff := cmp.Diff([]string{"port", "--remove-after", "labels"}, spec.DifferingSettings(other, service)); diff != "" {
		t.Errorf("differences (-want +got):\n%s", diff)
	}
}

package restores_test

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/externalcheck"
	"github.com/muster-cloud/muster/server/platform/data/disaster"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func checkRule(t *testing.T, subject string, rule disaster.Rule, stored []string) {
	listed := strings.Fields(rule.Covered)
	for _, names := range rule.Excluded {
		listed = append(listed, strings.Fields(names)...)
	}
	slices.Sort(listed)
	slices.Sort(stored)
	fixture.Equal(t, "what disaster/definition_rules.go covers or excludes of "+subject, stored, listed)
}

func TestDefinitions_EachKindAndFieldHasARule(t *testing.T) {
	t.Parallel()
	rules := disaster.DefinitionRules()
	for row, rule := range rules {
		var fields []string
		for field := range row.Fields() {
			fields = append(fields, field.Name)
		}
		checkRule(t, row.String(), rule, fields)
	}
	tables := reflect.TypeFor[model.State]()
	for name := range strings.FieldsSeq(rules[tables].Covered) {
		table, _ := tables.FieldByName(name)
		if _, found := rules[table.Type.Elem().Elem()]; !found {
			t.Errorf("the rows of %s have no rule", name)
		}
	}

	files, err := filepath.Glob("../../../../model/*.go")
	fixture.NoError(t, err)
	var kinds []string
	declaration := regexp.MustCompile(`ChangeKind = "(\w+)"`)
	for _, file := range files {
		text, err := os.ReadFile(file)
		fixture.NoError(t, err)
		for _, match := range declaration.FindAllSubmatch(text, -1) {
			kinds = append(kinds, string(match[1]))
		}
	}
	checkRule(t, "the kinds", disaster.KindRule(), kinds)
}

func TestDefinitions_WhatCausesABackup(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
		ctx := fixture.Ctx
		s.Advance(time.Second)
		archive := restartWithArchive(s.Cluster, &fixture.SlowArchive{})
		s.Alter = nil
		s.Runs(fixture.WebApp(1))
		s.PutPulled(t, 1)
		s.SetJob(dumpJob("shop"))
		key, _ := s.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Operator})
		s.Must(s.Disaster.SetUp(ctx, model.SetUpBackupsInput{
			SetVolumeBackupTargetInput: model.SetVolumeBackupTargetInput{Place: "/place"},
		}))
		var seen int64
		after := func(change string, want bool) {
			t.Helper()
			for range 13 {
				s.ReportAll()
				time.Sleep(10 * time.Second)
			}
			written := archive.Written.Load()
			fixture.Equal(t, "a backup after "+change, want, written > seen)
			seen = written
		}
		after("the setup", true)

		i := s.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal"})
		after("a launch", true)
		s.Must(s.Fleet.UpdateInstance(ctx, model.UpdateInstanceInput{ID: i.ID, Protected: new(true)}))
		after("an update", true)
		service := fixture.Web(i.ID)
		service.Command = []string{"plain"}
		s.Must(s.Services.DeployService(ctx, service))
		after("a new service", true)
		s.NewChecker = externalcheck.New
		external := model.RegisterServiceInput{Name: "db", Address: "127.0.0.2"}
		s.Must(s.RegisterService(ctx, external))
		after("an external service", true)

		external.Name, external.RemoveAfter = "lease", time.Hour
		external.Checks = []model.Check{{Name: "alive", Kind: model.TTLCheck}}
		s.Must(s.RegisterService(ctx, external))
		s.Acts["plain"] = "crash"
		s.RunJob()
		s.JoinTokenWith(t, model.CreateJoinTokenInput{})
		s.Must(s.RemoveService(ctx, s.First().ID))
		after("a lease, a crash, a run, a token and a new replica", false)
		ephemeral := s.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Ephemeral: true})
		after("an ephemeral instance", false)
		s.Must(s.Fleet.TerminateInstance(ctx, ephemeral.ID))
		after("its end", false)

		_, _, _, err := s.Access.RotateAccessKey(ctx, key.ID, 0)
		fixture.NoError(t, err)
		after("a rotation", true)
		fixture.NoError(t, s.Store.(base.Logins).SaveRegistryLogin(ctx, model.RegistryLogin{Host: "images.test"}))
		after("a login", true)
	})
}

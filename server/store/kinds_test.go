package store_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/store"
)

// TestStore_EachKindOfObject writes an object of each kind with times of another zone, loads them, and deletes them.
func TestStore_EachKindOfObject(t *testing.T) {
	s := open(t, store.Options{Dir: t.TempDir()})
	j := newJournal(load(t, s))
	at := epochStart().In(time.FixedZone("somewhere", -5*3600))
	node := aNode(1)
	node.RegisteredAt, node.LastSeen, node.StatusSince = at, at, at
	instance := anInstance(1, node)
	instance.CreatedAt, instance.StartedAt, instance.EndedAt, instance.TerminatedAt = at, &at, &at, &at
	instance.QueueDeadline, instance.DrainUntil = &at, &at
	b := j.batch(node, instance)
	b.Services = []*model.Service{{
		ID: "svc-1", InstanceID: instance.ID, Command: []string{}, EnvNames: []string{},
		ServiceSettings: model.ServiceSettings{Checks: []model.Check{}, RegisterWhenStable: []model.RegistrationSpec{}},
		CheckResults:    []model.CheckResult{},
		CreatedAt:       at, StartedAt: &at, EndedAt: &at, RemovedAt: &at, DrainUntil: &at, RelabeledAt: &at,
	}}
	b.Conditions = []*model.Condition{{Name: model.Brake, Since: at, Until: &at}}
	b.Images = []*model.Image{{Name: "debian", ImportedAt: at}}
	b.Entries = []*model.Entry{{Key: "e", Owners: []string{}, RegisteredAt: at}}
	b.Keys = []*model.AccessKey{{ID: "k-1", CreatedAt: at, FormerUntil: &at, ExpiresAt: &at, RevokedAt: &at, LastUsedAt: &at}}
	b.Tokens = []*model.JoinToken{{ID: "t-1", Used: []model.TokenUse{}, CreatedAt: at, ExpiresAt: at}}
	b.Services[0].Replica = &model.Replica{AppID: "app-1", Release: 1, Number: 2, Serving: true}
	b.Apps = []*model.App{{ID: "app-1", Requested: model.RolloutSettings{Surge: new(0)}, CreatedAt: at, ProgressAt: at}}
	b.Releases = []*model.Release{{
		ID: "app-1/1", CreatedAt: at, Env: model.Map{"A": "b"}, EnvNames: []string{"A"}, BeforeDeploy: []string{},
		Settings: model.AppSettings{Checks: []model.Check{}, Port: new(0)}, // empty is not absent
	}}
	b.VolumeRecords = []*model.VolumeRecord{{Name: "data", Home: "gone", Every: 7, AttemptedAt: &at, Verification: &model.Verification{Took: 1}}}
	b.VolumeJobs = []*model.VolumeJob{{ID: "job-1", Volumes: []model.JobVolume{{Name: "data"}}, CreatedAt: at, StartedAt: &at, EndedAt: &at}}
	commit(t, s, b)

	got := load(t, s)
	want := *got
	want.Nodes, want.Instances, want.Services, want.Conditions = b.Nodes, b.Instances, b.Services, b.Conditions
	want.Images, want.Entries, want.Keys, want.Tokens = b.Images, b.Entries, b.Keys, b.Tokens
	want.Apps, want.Releases, want.VolumeRecords, want.VolumeJobs = b.Apps, b.Releases, b.VolumeRecords, b.VolumeJobs
	if diff := cmp.Diff(&want, got); diff != "" {
		t.Errorf("-written +loaded:\n%s", diff)
	}
	if text, err := json.Marshal(got); err != nil || strings.Contains(string(text), "-05:00") {
		t.Errorf("a time is not in UTC: %s, %v", text, err)
	}

	b = j.batch()
	b.DeletedNodes, b.DeletedInstances, b.DeletedServices = []model.NodeUID{node.UID}, []model.InstanceID{instance.ID}, []model.ServiceID{"svc-1"}
	b.DeletedApps, b.DeletedReleases = []model.AppID{"app-1"}, []string{"app-1/1"}
	b.DeletedVolumeRecords, b.DeletedVolumeJobs = []string{"data"}, []string{"job-1"}
	b.DeletedImages, b.DeletedEntries = []string{"debian"}, []string{"e"}
	b.DeletedKeys, b.DeletedTokens = []model.KeyID{"k-1"}, []model.TokenID{"t-1"}
	commit(t, s, b)
	got = load(t, s)
	left := len(got.Nodes) + len(got.Instances) + len(got.Services) + len(got.Images) + len(got.Entries) + len(got.Keys) + len(got.Tokens)
	if left += len(got.Apps) + len(got.Releases) + len(got.VolumeRecords) + len(got.VolumeJobs); left != 0 {
		t.Errorf("%d objects are left: %+v", left, got)
	}
}

package store

import "github.com/muster-cloud/muster/model"

// tables lists the tables of objects, with their rows in a state, a batch and a change. A table comes after those that
// it refers to.
func tables(s *model.State, b *model.Batch, c *model.Change) []anyTable {
	return []anyTable{
		newTable(&s.Nodes, b.Nodes, b.DeletedNodes, &c.Node, nodeInUTC),
		newTable(&s.Instances, b.Instances, b.DeletedInstances, &c.Instance, instanceInUTC),
		newTable(&s.Services, b.Services, b.DeletedServices, &c.Service, serviceInUTC),
		newTable(&s.Conditions, b.Conditions, []string(nil), &c.Condition, conditionInUTC),
		newTable(&s.Images, b.Images, b.DeletedImages, &c.Image, imageInUTC),
		newTable(&s.Entries, b.Entries, b.DeletedEntries, &c.Entry, entryInUTC),
		newTable(&s.Keys, b.Keys, b.DeletedKeys, &c.Key, keyInUTC),
		newTable(&s.Tokens, b.Tokens, b.DeletedTokens, &c.Token, tokenInUTC),
		newTable(&s.Apps, b.Apps, b.DeletedApps, &c.App, appInUTC),
		newTable(&s.Releases, b.Releases, b.DeletedReleases, &c.Release, releaseInUTC),
		newTable(&s.VolumeRecords, b.VolumeRecords, b.DeletedVolumeRecords, &c.VolumeRecord, recordInUTC),
		newTable(&s.VolumeJobs, b.VolumeJobs, b.DeletedVolumeJobs, &c.VolumeJob, jobInUTC),
		newTable(&s.Objects, b.Objects, b.DeletedObjects, &c.Stored, func(*model.Object) {}),
	}
}

func nodeInUTC(n *model.Node) { utc(&n.RegisteredAt, &n.LastSeen, &n.StatusSince) }

func instanceInUTC(i *model.Instance) {
	utc(&i.CreatedAt)
	optionalUTC(&i.StartedAt, &i.EndedAt, &i.TerminatedAt, &i.RestartAt, &i.QueueDeadline, &i.DrainUntil, &i.ExpiresAt)
}

func serviceInUTC(s *model.Service) {
	utc(&s.CreatedAt)
	optionalUTC(&s.StartedAt, &s.EndedAt, &s.RemovedAt, &s.DrainUntil, &s.RelabeledAt)
}

func conditionInUTC(c *model.Condition) {
	utc(&c.Since)
	optionalUTC(&c.Until)
}

func imageInUTC(i *model.Image) { utc(&i.ImportedAt) }

func entryInUTC(e *model.Entry) { utc(&e.RegisteredAt) }

func keyInUTC(k *model.AccessKey) {
	utc(&k.CreatedAt)
	optionalUTC(&k.FormerUntil, &k.ExpiresAt, &k.RevokedAt, &k.LastUsedAt)
}

func tokenInUTC(t *model.JoinToken) { utc(&t.CreatedAt, &t.ExpiresAt) }

func appInUTC(a *model.App) { utc(&a.CreatedAt, &a.ProgressAt) }

func releaseInUTC(r *model.Release) { utc(&r.CreatedAt) }

func recordInUTC(r *model.VolumeRecord) { optionalUTC(&r.AttemptedAt) }

func jobInUTC(j *model.VolumeJob) {
	utc(&j.CreatedAt)
	optionalUTC(&j.StartedAt, &j.EndedAt)
}

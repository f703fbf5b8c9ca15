package store

import "github.com/muster-cloud/muster"

// tables lists the tables of objects, with their rows in a state, a batch and a change. A table comes after those that
// it refers to.
func tables(s *muster.State, b *muster.Batch, c *muster.Change) []anyTable {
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
	}
}

func nodeInUTC(n *muster.Node) { utc(&n.RegisteredAt, &n.LastSeen, &n.StatusSince) }

func instanceInUTC(i *muster.Instance) {
	utc(&i.CreatedAt)
	optionalUTC(&i.StartedAt, &i.EndedAt, &i.TerminatedAt, &i.QueueDeadline, &i.DrainUntil)
}

func serviceInUTC(s *muster.Service) {
	utc(&s.CreatedAt)
	optionalUTC(&s.StartedAt, &s.EndedAt, &s.RemovedAt, &s.DrainUntil)
}

func conditionInUTC(c *muster.Condition) {
	utc(&c.Since)
	optionalUTC(&c.Until)
}

func imageInUTC(i *muster.Image) { utc(&i.ImportedAt) }

func entryInUTC(e *muster.Entry) { utc(&e.RegisteredAt) }

func keyInUTC(k *muster.AccessKey) {
	utc(&k.CreatedAt)
	optionalUTC(&k.FormerUntil, &k.ExpiresAt, &k.RevokedAt, &k.LastUsedAt)
}

func tokenInUTC(t *muster.JoinToken) { utc(&t.CreatedAt, &t.ExpiresAt) }

func appInUTC(a *muster.App) { utc(&a.CreatedAt, &a.ProgressAt) }

func releaseInUTC(r *muster.Release) { utc(&r.CreatedAt) }

func recordInUTC(r *muster.VolumeRecord) { optionalUTC(&r.AttemptedAt) }

func jobInUTC(j *muster.VolumeJob) {
	utc(&j.CreatedAt)
	optionalUTC(&j.StartedAt, &j.EndedAt)
}

package appclaims

import (
	"cmp"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/claims"
)

func findClusterRecovery(v View, _ claims.Subject) []*claims.Operation {
	s := base.SuccessionOf(v)
	if !s.Restoring && !s.Unfinished {
		return nil
	}
	o := &claims.Operation{}
	o.ID, o.Kind = "recovery:cluster", model.OperationRecovery
	o.Summary, o.Step = "the cluster is being recovered", "starting the apps"
	o.Actor, o.StartedAt = "muster backup recover", s.BeganAt
	if s.Restoring {
		o.Summary += ", and its volumes are not back yet"
		o.Step = "restoring the volumes"
		o.Hold(claims.Recovers, claims.Cluster())
	}
	o.Hold(claims.Downs, claims.Cluster())
	return []*claims.Operation{o}
}

// findCopiesAndRecoveries finds the operations that hold nothing themselves.
func findCopiesAndRecoveries(v View, near claims.Subject) []*claims.Operation {
	if !near.Cluster {
		return findCopies(v)
	}
	return append(findCopies(v), nodeRecoveries(v)...)
}

// nodeRecoveries has one operation for all restores of each recovered node.
func nodeRecoveries(v View) (found []*claims.Operation) {
	byNode := map[string]*claims.Operation{}
	for j := range OpenJobs(v, model.RestoreJob) {
		node := string(j.Volumes[0].LostNode)
		if node == "" {
			continue
		}
		o := byNode[node]
		if o == nil {
			o = &claims.Operation{Record: node}
			o.ID, o.Kind = "recovery:node:"+node, model.OperationRecovery
			o.Subject, o.Summary = node, "node "+node+" is being recovered"
			o.StartedAt = j.CreatedAt
			byNode[node] = o
			found = append(found, o)
		}
		o.Jobs = append(o.Jobs, j.ID)
		o.Step = "waiting for " + phrase.Counted(len(o.Jobs), "restore")
		o.LostNode = cmp.Or(o.LostNode, claims.LostNode(v, j.NodeUID))
		if j.Task != model.RenameTask {
			o.CancelCommand = "muster operations " + o.ID + " --cancel"
		}
	}
	return found
}

package explain

import (
	"fmt"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
)

// mostCountedJobs keeps the cost of judging a queue independent of its length.
const mostCountedJobs = 50

func isQueuedJob(i *model.Instance) bool { return i.Ephemeral && i.Status == model.Pending }

// judgeQueue returns one problem for all ephemeral instances of a project that no node can take. A pool queues hundreds
// of them, which all wait for the same reason.
func (e Explainer) judgeQueue() (found []*Finding) {
	for unfit := range state.UnfitInstances(e.View, mostCountedJobs+1) {
		f := &Finding{
			Key:       ConditionSubject(problemcode.QueueBlocked),
			Code:      problemcode.QueueBlocked,
			Kind:      model.KindCluster,
			SubjectID: problemcode.QueueBlocked,
			Severity:  model.SeverityWarning,
			Summary:   "no node can take some ephemeral instances in the queue",
			Explain:   func() *model.Why { return e.blockedQueue(unfit) },
		}
		if project := unfit[0].Project; project != "" {
			f.Key, f.Kind = KeyOf("project/"+project, f.Code), model.KindProject
			f.SubjectID, f.Name, f.Project = state.Projects.ID(project), project, project
		}
		found = append(found, f)
	}
	return found
}

// blockedQueue explains the queue by its oldest instance that no node can take.
func (e Explainer) blockedQueue(unfit []*model.Instance) *model.Why {
	const code = problemcode.QueueBlocked
	w := e.Begin(model.KindCluster, code, code, is(code, model.SeverityWarning))
	count := phrase.Counted(len(unfit), "ephemeral instance")
	if len(unfit) > mostCountedJobs {
		count = fmt.Sprintf("more than %d ephemeral instances", mostCountedJobs)
	}
	w.Summary = "no node can take " + count + " in the queue"
	w.AddReason("the oldest is %s", Label(unfit[0].ID, unfit[0].Name))
	w.waits(unfit[0])
	return w.Why
}

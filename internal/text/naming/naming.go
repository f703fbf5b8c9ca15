// Package naming decides which object a name refers to. The registry and the command line share it, so that they
// agree.
//
// It never guesses between objects of equal standing. It does NOT look objects up or check a caller's scope: callers
// pass the candidates.
package naming

import (
	"fmt"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// maxListed is the number of candidates that an error lists.
const maxListed = 10

// Candidate is an object that has the name in question.
type Candidate struct {
	ID       string
	Detail   string // distinguishes it from the others in an error
	Ending   bool   // it is being removed, or is no longer valid
	Replica  bool   // it belongs to an app, so PROJECT/NAME selects it too
	External bool   // NAME@ADDRESS selects it too
	Owns     string // id of the instance that was launched for this service, or empty
}

// Service returns the candidate for a service. owns says whether its instance was launched for it.
func Service(id model.ServiceID, status model.ServiceStatus, in model.InstanceID, owns bool) Candidate {
	c := Candidate{
		ID:     string(id),
		Detail: fmt.Sprintf("service, %s in %s", status, in),
		Ending: status == model.ServiceRemoving,
	}
	if owns {
		c.Owns = string(in)
	}
	return c
}

// Instance returns the candidate for an instance. node is empty if it has none.
func Instance(id model.InstanceID, status model.InstanceStatus, node model.NodeID) Candidate {
	c := Candidate{ID: string(id), Detail: "instance, " + string(status), Ending: status == model.Terminating}
	if node != "" {
		c.Detail += " on " + string(node)
	}
	return c
}

// Choice collects the candidates for a name. The zero value has none.
type Choice struct {
	lasting, ending []Candidate
	owned           map[string]bool
}

// Add adds a candidate and reports whether further ones can change the result. Add services before instances: a
// service stands for the instance that it owns.
func (c *Choice) Add(candidate Candidate) (more bool) {
	switch {
	case c.owned[candidate.ID]:
	case candidate.Ending:
		c.ending = append(c.ending, candidate)
	default:
		c.lasting = append(c.lasting, candidate)
	}
	if candidate.Owns != "" {
		if c.owned == nil {
			c.owned = map[string]bool{}
		}
		c.owned[candidate.Owns] = true
	}
	return len(c.lasting) <= maxListed
}

// ID returns the id of the only candidate, or the name itself if there is none. Ending candidates count only if there
// are no others. CONFLICT: there are several; the detail "candidates" has the ids of the first ten.
func (c *Choice) ID(name string) (string, error) {
	all := c.lasting
	if len(all) == 0 {
		all = c.ending
	}
	switch len(all) {
	case 0:
		return name, nil
	case 1:
		return all[0].ID, nil
	}
	var ids, texts []string
	for _, one := range all[:min(len(all), maxListed)] {
		ids, texts = append(ids, one.ID), append(texts, one.ID+" ("+one.Detail+")")
	}
	if len(all) > maxListed {
		texts = append(texts, "more")
	}
	last := len(texts) - 1
	err := model.Errorf(model.Conflict, "%q is the name of %s and %s: use an id",
		name, strings.Join(texts[:last], ", "), texts[last])
	if all[0].Replica {
		err.Message += ", or PROJECT/NAME"
	}
	if all[0].External {
		err.Message += ", or NAME@ADDRESS:PORT"
	}
	err.Details = map[string]any{"candidates": ids}
	return "", err
}

// IsInstanceID reports whether a text has the form of an instance's id.
func IsInstanceID(text string) bool { return numbered("i-", text) }

// IsServiceID reports whether a text has the form of a service's id.
func IsServiceID(text string) bool { return numbered("svc-", text) }

// IsAppID reports whether a text has the form of an app's id.
func IsAppID(text string) bool { return numbered("app-", text) }

// IsKeyID reports whether a text has the form of an access key's id.
func IsKeyID(text string) bool { return numbered("k-", text) }

func numbered(prefix, text string) bool {
	digits, ok := strings.CutPrefix(text, prefix)
	_, valid := model.InstanceID("i-" + digits).Number()
	return ok && valid
}

package explain

import (
	"cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// AdviseOnMemory adds the remedy if the kernel has killed a process of an instance for lack of memory.
func (w Answer) AdviseOnMemory(i *model.Instance) {
	if code := w.memoryKillIn(i); code != "" {
		text, command := state.AdviseOnMemory(w.View, i, code)
		w.Advise(model.Remedy{Title: "Give it more memory", Text: text, Command: command})
	}
}

// memoryKillIn returns the code of such a kill, or "". i may be nil.
func (e Explainer) memoryKillIn(i *model.Instance) model.ReasonCode {
	if i == nil {
		return ""
	}
	if code := i.ReasonCode(); code.LacksMemory() {
		return code
	}
	objects := map[string]bool{string(i.ID): true}
	for _, s := range e.View.ServicesOf(i.ID) {
		objects[string(s.ID)] = true
		if code := s.ReasonCode(); code.LacksMemory() {
			return code
		}
	}
	if n := e.liveNode(i); n != nil {
		for _, c := range n.Conditions {
			if c.Code == model.OutOfMemory && objects[c.Object] {
				return cmp.Or(c.Reason().Code, model.BecauseOutOfMemory)
			}
		}
	}
	return ""
}

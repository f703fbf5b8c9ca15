package explain

import (
	"strings"

	"github.com/muster-cloud/muster/model"
)

// adviseOnMemory adds the remedy if the kernel has killed a process of an instance for lack of memory.
func (w answer) adviseOnMemory(i *model.Instance) {
	if reason := w.memoryKillIn(i); reason != "" {
		text, command := w.View.MemoryAdvice(i, reason)
		w.advise(model.Remedy{Title: "Give it more memory", Text: text, Command: command})
	}
}

// memoryKillIn returns the report of such a kill, or "". i may be nil.
func (e Explainer) memoryKillIn(i *model.Instance) string {
	if i == nil {
		return ""
	}
	if i.StatusReason == model.ReasonOutOfMemory {
		return i.StatusReason
	}
	objects := map[string]bool{string(i.ID): true}
	for _, s := range e.View.ServicesOf(i.ID) {
		objects[string(s.ID)] = true
		if advice, _ := e.View.MemoryAdvice(i, s.StatusReason); strings.Contains(s.StatusReason, advice) {
			return s.StatusReason
		}
	}
	if n := e.liveNode(i); n != nil {
		for _, c := range n.Conditions {
			if c.Code == model.OutOfMemory && objects[c.Object] {
				return c.Message
			}
		}
	}
	return ""
}

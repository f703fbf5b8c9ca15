package nodesync

import (
	"regexp"

	"github.com/muster-cloud/muster/model"
)

// memoryKill matches the reason of a process that the kernel has killed, but not the same words in a quoted log line.
var memoryKill = regexp.MustCompile(
	`^(gave up after [^:]*: )?(` + model.ReasonOutOfMemory + `|` + model.ReasonNodeOutOfMemory + `)`)

// withMemoryAdvice adds the limit and its remedy to the reason of a service that ran out of memory.
func withMemoryAdvice(v View, i *model.Instance, reason string) string {
	kill := memoryKill.FindString(reason)
	if kill == "" {
		return reason
	}
	advice, _ := v.MemoryAdvice(i, kill)
	return kill + " (" + advice + ")" + reason[len(kill):]
}

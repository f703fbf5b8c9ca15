package check

import "github.com/muster-cloud/muster/model"

// Hysteresis changes a status only after enough consecutive results. It is a pure state machine. The zero value is
// UNKNOWN and changes at the first result.
type Hysteresis struct {
	FailAfter int // results in a row that change OK to another status, or one such status to another; 0: 1
	PassAfter int // results in a row that change the status to OK; 0: 1

	status model.CheckStatus
	next   model.CheckStatus // the last result, if it differs from status
	streak int               // number of results for a change
}

// Status returns the present status.
func (h *Hysteresis) Status() model.CheckStatus {
	if h.status == "" {
		return model.CheckUnknown
	}
	return h.status
}

// Observe records the result of a run and reports whether the status has changed.
//
// While the status is OK, all other results count together, and the last one becomes the new status. Otherwise only
// equal results in a row count, so that a check which alternates between two statuses does not cause a change each
// time.
func (h *Hysteresis) Observe(seen model.CheckStatus) (turned bool) {
	now := h.Status()
	if seen == now {
		h.next, h.streak = "", 0
		return false
	}
	together := now == model.CheckOK && h.next != "" || h.next == seen
	if !together {
		h.streak = 0
	}
	h.next = seen
	h.streak++
	need := h.FailAfter
	if seen == model.CheckOK {
		need = h.PassAfter
	}
	if h.streak < max(need, 1) {
		return false
	}
	h.status, h.next, h.streak = seen, "", 0
	return true
}

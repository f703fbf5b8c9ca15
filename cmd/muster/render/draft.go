package render

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// maxHeldInMessage is the number of held names and lookups that an error lists.
const maxHeldInMessage = 4

// draft is a text for a file.
type draft struct {
	text  []byte
	state state // to save when the text is accepted

	refusal *Error   // why the first attempt failed; nil in the first attempt
	held    []string // what the text keeps although it has left the feed

	accepted     []string // the lookups that the guard lets shrink
	isDeliberate bool     // the guard has refused the first attempt only because of retired entries
}

// firstDraft creates the text from the current entries.
func (o *output) firstDraft(answer *Answer) (draft, error) {
	return o.runTemplate(newHolder(o.Target, state{}, answer))
}

// secondDraft creates a text with held names and entries, after the first attempt has failed. It reports false if that
// cannot help.
func (o *output) secondDraft(answer *Answer) (draft, bool) {
	refusal, ok := o.problem.(*Error) // a joined error includes a failure to restore the file
	if !ok || refusal.Kind == WriteFailed || o.draft.refusal != nil {
		return draft{}, false
	}
	holder := newHolder(o.Target, o.file.state, answer)
	holder.retired = answer.findRetired(o.file.Results)
	second, err := o.runTemplate(holder)
	if err != nil { // the first failure is the one to report
		return draft{}, false
	}
	if len(holder.held) == 0 && len(holder.exempt) == 0 && len(holder.accepted) == 0 {
		return draft{}, false
	}
	if commandFailed(refusal) && bytes.Equal(second.text, o.draft.text) {
		return draft{}, false
	}
	second.refusal, second.accepted = refusal, holder.accepted
	second.isDeliberate = refusal.Kind == Refused && holder.hasRetired && !holder.hasLost
	second.held = slices.Sorted(maps.Keys(holder.held))
	return second, true
}

func (o *output) runTemplate(holder *holder) (draft, error) {
	answer := *holder.answer
	answer.holder = holder
	text, calls, err := o.Content(&answer)
	for call := range calls {
		before, isExempt := holder.exempt[call]
		if !isExempt {
			continue
		}
		calls[call] = before
		holder.checked[call] = holder.previous.Checked[call]
		if answer.epoch != holder.previous.Epoch { // this server has withdrawn none of the held entries
			delete(holder.checked, call)
		}
	}
	next := state{
		Entries: calls,
		Results: holder.next,
		Checked: holder.checked,
		Epoch:   answer.epoch,
	}
	return draft{text: text, state: next}, err
}

// problem returns the error of a render whose attempt with this draft has ended with err. A second attempt keeps the
// kind of the first one's failure, also if it succeeds, unless the entries have left on purpose.
func (d draft) problem(err error) error {
	if d.refusal == nil || d.isDeliberate {
		return err
	}
	if err == nil {
		problem := d.refusal.withEffect(d.describeHeld())
		problem.held = d.describeHeld()
		return problem
	}
	if failed, ok := errors.AsType[*Error](err); ok && failed.Kind == d.refusal.Kind {
		return err
	}
	return errors.Join(d.refusal, err)
}

func (d draft) describeHeld() string {
	if len(d.held) == 0 {
		return "the file is current, because there is nothing to keep"
	}
	list := strings.Join(d.held[:min(len(d.held), maxHeldInMessage)], ", ")
	if more := len(d.held) - maxHeldInMessage; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return "the file is current, but keeps " + list
}

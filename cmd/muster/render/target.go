package render

import (
	"cmp"
	"path/filepath"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Defaults of a target.
const (
	DefaultMaxShrink      = 50 // percent
	DefaultCommandTimeout = 30 * time.Second
)

// Target is a file to keep up to date.
type Target struct {
	Output  string  // path of the file
	Content Content // creates the text
	// Check is a command for /bin/sh that has to accept a new text. {} is replaced by the quoted path of the new text.
	// Without {}, the command finds the new text at the path of the file. Default none.
	Check   string
	Reload  string        // command to run after the file was replaced; default none
	Timeout time.Duration // of each command; default DefaultCommandTimeout

	// MaxShrink is the percentage of a lookup's entries that may disappear at once. By default it is DefaultMaxShrink,
	// and services of this cluster may leave a name that is not empty in any number.
	MaxShrink       int
	AllowEmpty      bool // accept a result without entries
	AllowIncomplete bool // replace an existing file before the first complete answer
}

func (t *Target) maxShrink() int { return cmp.Or(t.MaxShrink, DefaultMaxShrink) }

func (t *Target) timeout() time.Duration { return cmp.Or(t.Timeout, DefaultCommandTimeout) }

// Validate returns an INVALID error for settings that cannot work.
func (t *Target) Validate() error {
	switch {
	case t.Output == "":
		return model.InvalidField("output", "it is missing: name the file to write")
	case t.Content == nil:
		return model.InvalidField("template", "it is missing: name the template of %s", t.Output)
	case t.Timeout < 0:
		return model.InvalidField("timeout", "%s is not a valid timeout for a command; give one such as 30s", t.Timeout)
	case t.MaxShrink < 0 || t.MaxShrink > 100:
		return model.InvalidField("maxShrink", "%d is not between 1 and 100 percent", t.MaxShrink)
	}
	return nil
}

func validate(targets []Target) error {
	seen := map[string]bool{}
	for i := range targets {
		if err := targets[i].Validate(); err != nil {
			return err
		}
		path, err := filepath.Abs(targets[i].Output)
		if err != nil {
			return err
		}
		if seen[path] {
			return model.InvalidField("output", "%s is written twice; leave one out", path)
		}
		seen[path] = true
	}
	if len(targets) == 0 {
		return model.InvalidField("targets", "at least one target is required")
	}
	return nil
}

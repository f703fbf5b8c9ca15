package flagvalue

import (
	"errors"

	"github.com/spf13/pflag"
)

// NonEmpty returns the value of a text flag that refuses "". Use it where a command does more without the flag: an
// unset variable in a script, as in --as "$COPY", must not count as the absence of the flag.
func NonEmpty(target *string) pflag.Value { return (*nonEmpty)(target) }

type nonEmpty string

func (v *nonEmpty) Set(text string) error {
	if text == "" {
		return errors.New("it is empty; give it a value, or leave the flag out")
	}
	*v = nonEmpty(text)
	return nil
}

func (v *nonEmpty) String() string { return string(*v) }

func (*nonEmpty) Type() string { return "string" }

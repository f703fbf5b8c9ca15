package model

import (
	"fmt"
	"strings"
)

const maxHooks = 16

// Hook is a command that runs beside the program of a service, with its variables.
type Hook struct {
	Command []string `json:"command"`
	User    string   `json:"user,omitempty"` // empty: that of the service
	Dir     string   `json:"dir,omitempty"`  // empty: that of the service
	// EnvPrefix, unless empty, selects variables of the service that the hook gets without this prefix. A hook has no
	// values of its own, because everybody can read it.
	EnvPrefix string `json:"envPrefix,omitempty"`
}

func checkHooks(field string, hooks []Hook) error {
	if len(hooks) > maxHooks {
		return InvalidField(field, "there are %d, at most %d are allowed", len(hooks), maxHooks)
	}
	for i, h := range hooks {
		if err := h.check(fmt.Sprintf("%s[%d]", field, i)); err != nil {
			return err
		}
	}
	return nil
}

func (h Hook) check(at string) error {
	if len(h.Command) == 0 || h.Command[0] == "" {
		return InvalidField(at+".command", "it is empty; give the program to run")
	}
	if strings.ContainsAny(h.User, "/ ") {
		return InvalidField(at+".user", "it is not a valid user; use a name or number, optionally with :GROUP")
	}
	if h.Dir != "" && !strings.HasPrefix(h.Dir, "/") {
		return InvalidField(at+".dir", "%.80q is not an absolute path", h.Dir)
	}
	return first(checkWords(at+".command", h.Command), CheckText(at+".user", h.User, MaxNameBytes),
		CheckText(at+".dir", h.Dir, MaxPathBytes), CheckText(at+".envPrefix", h.EnvPrefix, MaxNameBytes))
}

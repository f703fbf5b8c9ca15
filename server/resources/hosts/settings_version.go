package hosts

import (
	"errors"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// SettingsVersion identifies a host with its owner and its settings. The passwords count by their salted hashes.
func (r *Area) SettingsVersion(h *model.Host) string { return settingsVersion(r.core.View(), h) }

func settingsVersion(v View, h *model.Host) string {
	if h == nil {
		return model.NoSettingsVersion
	}
	return base.SettingsVersion(h.AppID, describeSettings(unshielded(h)), secretsOf(v, keyOf(h)).Users)
}

// checkVersion refuses an input that was made for other settings than those of a host, which may be nil.
func checkVersion(v View, name string, present *model.Host, ifVersion string) error {
	if ifVersion == "" {
		return nil
	}
	return model.CheckVersion(name, ifVersion, settingsVersion(v, present))
}

// checkAgainstPresent refuses an element of `hosts` that builds on something which the present host, or nil, lacks.
func checkAgainstPresent(v View, present *model.Host, given model.HostInput) error {
	err := checkVersion(v, "the domain "+given.Host, present, given.IfVersion)
	if refusal, isRefused := errors.AsType[*model.Error](err); isRefused {
		refusal.Field = "hosts." + refusal.Field
		return refusal
	}
	return checkKeptLogins(present, given)
}

package hosts

import (
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/compare"
)

// Differences compares the domains of an instance with those that the change would give to a new one. It never shows a
// password. A key that is limited to some nodes gets nothing, because it may not see domains.
func (c InstanceChange) Differences(v View, existing *model.Instance) (changes []model.FieldChange) {
	if !v.Scope.All() {
		return nil
	}
	unmatched := map[string]*model.Host{}
	for _, host := range Of(v, model.OwnerID(existing.ID)) {
		unmatched[keyOf(host)] = host
	}
	for _, given := range c.edit.set {
		requested, secrets := mergeHost(v, nil, given, true)
		from, to := describeSettings(unmatched[given.Host]), describeSettings(requested)
		if from == to && !maps.Equal(secrets.Users, secretsOf(v, given.Host).Users) {
			to += " with another password"
		}
		changes = append(changes, compare.Field("hosts", from, to)...)
		delete(unmatched, given.Host)
	}
	for _, key := range slices.Sorted(maps.Keys(unmatched)) {
		changes = append(changes, compare.Field("hosts", describeSettings(unmatched[key]), "")...)
	}
	return changes
}

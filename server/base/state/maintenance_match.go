package state

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// candidate is a service with the node on which it is, or was before a change. The zero value matches nothing.
type candidate struct {
	service *model.Service
	node    model.NodeUID
}

// candidateOf returns the zero value for a service that can have no maintenance, and for nil.
func candidateOf(v View, s *model.Service) candidate {
	if s == nil || s.Replica != nil || s.IsPlaceholder() || s.Gone() ||
		s.Status == model.ServiceRemoving || s.Status == model.ServiceUnknown {
		return candidate{}
	}
	return candidate{s, NodeOfService(v, s)}
}

// MatchesMaintenance reports whether a service is in the target and the scope of a maintenance, which may be planned.
func MatchesMaintenance(v View, s *model.Service, m *model.Maintenance) bool {
	return candidateOf(v, s).matches(v, m)
}

func (c candidate) matches(v View, m *model.Maintenance) bool {
	switch {
	case !c.isInScopeOf(v, m):
		return false
	case m.Target.ServiceID != nil:
		return c.service.ID == *m.Target.ServiceID
	case m.Target.Selector != nil:
		return c.service.Labels.Matches(m.Target.Selector)
	}
	return c.node == m.Target.NodeUID
}

// isInScopeOf reports whether the key that has set a maintenance may change the service.
func (c candidate) isInScopeOf(v View, m *model.Maintenance) bool {
	switch {
	case c.service == nil:
		return false
	case m.ByRegistrar:
		return RegistrarOf(c.service) == m.Target.Registrar
	case m.Scope.Project != "":
		return StoredProjectOf(v, c.service) == m.Scope.Project
	case len(m.Scope.Nodes) == 0:
		return true
	}
	return c.service.External == nil && Scope{Key: m.Scope}.SeesNode(v.Unrestricted().NodeByUID(c.node))
}

// beginsToMatch returns the standing maintenances of nodes and selectors that match a service now, and did not before.
func beginsToMatch(v View, before, now candidate) []*model.Maintenance {
	isUnchanged := before.service != nil && now.service != nil &&
		before.node == now.node && maps.Equal(before.service.Labels, now.service.Labels)
	if now.service == nil || isUnchanged {
		return nil
	}
	var indexed []*model.Maintenance
	if now.node != "" {
		indexed = slices.Collect(maintenancesWith(v, admitting.Is(string(now.node))))
	}
	indexed = appendSelecting(indexed, v, admitting, quotedLabels(now.service.Labels))
	return slices.DeleteFunc(indexed, func(m *model.Maintenance) bool { return !now.matches(v, m) || before.matches(v, m) })
}

// appendSelecting appends the maintenances whose tags continue a prefix with some of the sorted labels. It follows a
// label only if a selector does, so that many selectors with one common label cost no more than one.
func appendSelecting(found []*model.Maintenance, v View, prefix Tag, labels []string) []*model.Maintenance {
	for k, label := range labels {
		tag := prefix.Is(label)
		for range taggedMaintenances(v, tag, tag) {
			found = appendSelecting(slices.AppendSeq(found, maintenancesWith(v, tag)), v, tag, labels[k+1:])
			break
		}
	}
	return found
}

// admissionKey returns the node of a target, or its sorted labels.
func admissionKey(target model.MaintenanceTarget) string {
	return string(target.NodeUID) + strings.Join(quotedLabels(target.Selector), "")
}

func quotedLabels(labels model.Map) []string {
	all := keysOfLabels(labels)
	for k := range all {
		all[k] = strconv.Quote(all[k])
	}
	return all
}

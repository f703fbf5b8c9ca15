package state

import (
	"iter"
	"path"
	"strconv"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

// byEndpoint is the index of ExternalServicesAt, in which each service is with and without its port, and of
// Predecessor.
const byEndpoint = "endpoint"

func endpointKey(name, address, port string) string { return name + "@" + address + " " + port }

// IdentityOf returns what ifMissing compares to find a service again, such as shop/db@10.0.0.7:5432.
func IdentityOf(v View, s *model.Service) string {
	return path.Join(StoredProjectOf(v, s), identityInProject(s))
}

func identityInProject(s *model.Service) string {
	switch {
	case s.External != nil:
		return s.Name + "@" + naming.Endpoint(s.Address(), s.Port)
	case s.OwnsInstance:
		return s.Name
	case s.Announced:
		return s.Name + " registered in " + string(s.InstanceID)
	}
	return s.Name + " deployed in " + string(s.InstanceID)
}

func predecessorKey(s *model.Service) string { return "previous " + identityInProject(s) }

func endpointKeys(s *model.Service) (keys []string) {
	if hasBequest := s.Maintenance != nil || s.Gone() && s.RemoveAfter > 0; hasBequest {
		keys = append(keys, predecessorKey(s))
	}
	if s.External == nil || s.Gone() {
		return keys
	}
	return append(keys, endpointKey(s.Name, s.Address(), ""), endpointKey(s.Name, s.Address(), strconv.Itoa(s.Port)))
}

// ExternalServicesAt walks the external services of the scope that have a name, a canonical address and a port, and are
// not removed. An empty port matches all.
func ExternalServicesAt(v View, name, address, port string) iter.Seq[*model.Service] {
	return Where(tableService.all(v, byEndpoint, endpointKey(name, address, port)), v.SeesService)
}

// Predecessor returns the newest service with the identity of s that is removed or being removed, and is a lease or has
// a maintenance. It returns nil if there is none, and ignores the scope.
func Predecessor(v View, s *model.Service) (newest *model.Service) {
	for other := range tableService.all(v, byEndpoint, predecessorKey(s)) {
		if isLeaving(v, other) && StoredProjectOf(v, other) == StoredProjectOf(v, s) {
			newest = other
		}
	}
	return newest
}

// isLeaving reports whether a service is nil, removed, or being removed, alone or with its instance.
func isLeaving(v View, s *model.Service) bool {
	return s == nil || s.Gone() || s.Desired == model.WantTerminated || isTerminating(v.AnyInstance(s.InstanceID))
}

func isTerminating(i *model.Instance) bool {
	return i != nil && (i.Desired == model.WantTerminated || i.Status == model.Terminated)
}

package state

import (
	"iter"
	"strconv"

	"github.com/muster-cloud/muster/model"
)

// byEndpoint is the index of ExternalServicesAt, in which each service is with and without its port, and of
// PreviousLease.
const byEndpoint = "endpoint"

func endpointKey(name, address, port string) string { return name + "@" + address + " " + port }

func previousLeaseKey(s *model.Service) string {
	return "previous " + endpointKey(s.Name, s.Address()+string(s.InstanceID), strconv.Itoa(s.Port))
}

func endpointKeys(s *model.Service) []string {
	if s.Gone() && s.RemoveAfter > 0 {
		return []string{previousLeaseKey(s)}
	}
	if s.External == nil || s.Gone() {
		return nil
	}
	return []string{endpointKey(s.Name, s.Address(), ""), endpointKey(s.Name, s.Address(), strconv.Itoa(s.Port))}
}

// ExternalServicesAt walks the external services of the scope that have a name, a canonical address and a port, and are
// not removed. An empty port matches all.
func ExternalServicesAt(v View, name, address, port string) iter.Seq[*model.Service] {
	return Where(tableService.all(v, byEndpoint, endpointKey(name, address, port)), v.SeesService)
}

// PreviousLease returns the newest removed lease with the name, the address or instance, and the port of a service, or
// nil. It ignores the scope.
func PreviousLease(v View, s *model.Service) (newest *model.Service) {
	for lease := range tableService.all(v, byEndpoint, previousLeaseKey(s)) {
		newest = lease
	}
	return newest
}

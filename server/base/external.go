package base

import (
	"iter"
	"net"
	"strings"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// ExternalsNamed walks the external services that [PROJECT/]NAME[@ADDRESS[:PORT]] matches, without removed ones.
func ExternalsNamed(v View, given string) iter.Seq[*model.Service] {
	path, endpoint, _ := strings.Cut(given, "@")
	return state.Where(v.WhereCalled(path, candidatesAt(v, state.BareName(path), endpoint)), func(s *model.Service) bool {
		return s.External != nil && !s.Gone() && naming.SelectsEndpoint(endpoint, s.Address(), s.Port)
	})
}

// candidatesAt walks the services of a name that ADDRESS[:PORT] may match. Thousands can share a name, and each of them
// renews its lease by NAME@ADDRESS.
func candidatesAt(v View, name, endpoint string) iter.Seq[*model.Service] {
	if endpoint == "" {
		return v.ServicesNamed(name)
	}
	host, port, err := net.SplitHostPort(endpoint)
	if err != nil {
		host = strings.Trim(endpoint, "[]")
	}
	return state.ExternalServicesAt(v, name, naming.CanonicalAddress(host), port)
}

// ResolveExternal resolves the name of an external service, or returns it unchanged. With a registrar, only the services
// of that key count. CONFLICT: several match.
func ResolveExternal(v View, given model.ServiceID, registrar model.KeyID) (model.ServiceID, error) {
	var choice naming.Choice
	for s := range ExternalsNamed(v, string(given)) {
		if registrar != "" && s.External.Registrar != registrar {
			continue
		}
		detail := "service at " + naming.Endpoint(s.Address(), s.Port)
		if !choice.Add(naming.Candidate{ID: string(s.ID), Detail: detail, External: true}) {
			break
		}
	}
	id, err := choice.ID(string(given))
	return model.ServiceID(id), err
}

// RequireInstance returns CONFLICT for an external service. what continues "muster cannot".
func RequireInstance(s *model.Service, what string) error {
	if s.External == nil {
		return nil
	}
	return model.Errorf(model.Conflict, "service %s is external, so muster cannot %s: log in to %s", s.ID, what, s.Address())
}

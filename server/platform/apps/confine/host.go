package confine

import (
	"strings"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/protocol/grant"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

const hosts = state.Kind[model.Host](model.KindHost)

func (k Key) hostUses(host, forwardAuth string) []grant.Grant {
	uses := []grant.Grant{grant.Host.With(host)}
	if project, app := routing.AppOfURL(forwardAuth); project != "" && !strings.EqualFold(project, k.Scope.Project) {
		uses = append(uses, grant.Auth.With(project+"/"+app))
	}
	return uses
}

// isContested reports whether NAME[/PATH] could take requests from another project. A wider grant does not cover that.
func (r *review) isContested(host string) bool {
	name, _, _ := strings.Cut(host, "/")
	for _, site := range []string{name, routing.Wildcard(name)} {
		served := false
		for _, h := range hosts.From(r.before, "") {
			if h.Name == site && !r.scope.SeesPath(h.AppName) {
				return true
			}
			served = served || h.Name == site
		}
		if served {
			break
		}
	}
	return false
}

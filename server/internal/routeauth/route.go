package routeauth

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/muster-cloud/muster/internal/protocol/grant"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/respond"
)

// Public is the access level of routes that need no access key.
const Public model.Access = ""

// Route says who may use an HTTP route.
type Route struct {
	Pattern string // as for http.ServeMux
	Access  model.Access
	Action  string // its name in the audit log
}

// Guard restricts a route to callers with its access level. The audit log records their changes under the route's
// action.
func (a *Authenticator) Guard(route Route, handler http.Handler) http.Handler {
	if route.Access == Public {
		return handler
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p, err := a.Authenticate(r.Context(), r, nil)
		if err == nil {
			p.Action, p.Target = route.Action, cmp.Or(r.PathValue("name"), r.PathValue("instance"))
			if err = route.check(p); err != nil {
				a.options.AuditRefused(p, err)
			}
		}
		if err != nil {
			respond.Refusal(w, err)
			return
		}
		handler.ServeHTTP(w, r.WithContext(model.WithPrincipal(r.Context(), p)))
	})
}

// check returns an error unless a caller may use the route. The handlers keep a DEPLOYER within its project.
func (r Route) check(p model.Principal) error {
	if p.Role != model.Deployer || p.Scope.Project == "" {
		return p.Check(r.Access)
	}
	switch r.Pattern {
	case "PUT /images/{name}", "PUT /mounted-files", "GET /forward/{instance}",
		"GET /exec/{instance}", "GET /exec/attach/{instance}",
		"GET /exec/services/{service}", "GET /exec/volumes/{volume}":
		return nil
	case "PUT /uploads/{name}":
		if p.Scope.HasGrant(string(grant.DeployURL)) {
			return nil
		}
		return p.BeyondProject("upload the files of an app: build an image, or ask an ADMIN for the grant %s",
			grant.DeployURL)
	}
	return p.Check(r.Access)
}

// CheckImporter refuses a caller who may not store an image under a name.
func CheckImporter(p model.Principal, name string) error {
	project, _, _ := strings.Cut(strings.ToLower(name), ".")
	switch {
	case p.Role != model.Deployer:
		return WholeCluster(p)
	case p.HasCopy != nil && p.HasCopy(project) && model.KeyScope{Project: project}.OwnsName(name):
	case !p.Scope.OwnsName(name):
		return p.BeyondProject("write the image %.80q: use a name that begins with %q", name, p.Scope.Project+".")
	}
	return nil
}

// WholeCluster refuses an access key with a scope for operations that affect the whole cluster.
func WholeCluster(p model.Principal) error {
	if p.Scope.Unlimited() {
		return nil
	}
	return model.Errorf(model.Forbidden, "the key %s (%s) is limited to a part of the cluster, but this operation affects all of it: use a key without a scope", p.Key, p.Name)
}

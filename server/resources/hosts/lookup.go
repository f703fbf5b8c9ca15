package hosts

import "github.com/muster-cloud/muster/model"

// Serving returns the host that gets the requests for NAME[/PATH], or nil if there is none or it is withheld.
func (r Routes) Serving(key string) *model.Host {
	if !r.Serves(key) {
		return nil
	}
	return r.find(key)
}

// AppOutside returns the path of the app that has the host NAME[/PATH], if that app is not in a project. Otherwise it
// returns "".
func AppOutside(v View, project, key string) string {
	h := listedHost(v, key)
	if h == nil || isConsole(h) || isOfInstance(h) || isClosed(h) || isOfProject(h, project) {
		return ""
	}
	return h.AppName
}

package hosts

import "github.com/muster-cloud/muster/model"

// InputsOf returns the inputs that would give an app its present hosts. They have the hashes of passwords.
func InputsOf(v View, app model.AppID) (all []model.HostInput) {
	for _, h := range Of(v, app) {
		in := model.HostInput{
			Host:       keyOf(h),
			Port:       new(h.Port),
			Protocol:   new(h.Protocol),
			StripPath:  new(h.StripPath),
			RedirectTo: new(h.RedirectTo),
			AllowHTTP:  new(h.AllowHTTP),
			Logins:     []string{},
			AllowFrom:  append([]string{}, h.AllowFrom...),
			Pinned:     new(h.Pinned),
		}
		hashes := secretsOf(v, in.Host).Users
		for _, user := range h.Users {
			in.Logins = append(in.Logins, user+":"+hashes[user])
		}
		all = append(all, in)
	}
	return all
}

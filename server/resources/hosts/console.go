package hosts

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"strings"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

const keylessConsole = "the server runs with --keyless, so everyone who reaches the domain would control the cluster"

// SetConsole gives console and API a host, or none. CONFLICT: the server requires no keys, or an app has the name.
func (r *Area) SetConsole(ctx context.Context, in model.SetConsoleHostInput) (*model.Host, int64, error) {
	if err := base.RequireAllNodes(ctx); err != nil {
		return nil, 0, err
	}
	allowFrom, err := normalizeNetworks(in.AllowFrom)
	if err != nil {
		return nil, 0, model.InvalidField("allowFrom", "%v", err)
	}
	name, err := r.checkConsoleName(in.Name)
	if err != nil {
		return nil, 0, err
	}
	var h *model.Host
	revision, err := r.core.Mutate(ctx, func(v View, w *Writes) error {
		var before *model.Host
		for _, before = range Of(v, "") {
			if before.Name != name {
				storedHosts.Delete(v, w, before.Name, "removed from the console")
			}
		}
		if err := checkVersion(v, "the domain of the console", before, in.IfVersion); err != nil {
			return err
		}
		if name == "" {
			return nil
		}
		h, _ = mergeHost(v, before, model.HostInput{Host: name, AllowFrom: allowFrom}, false)
		h.Name = name
		if err := checkFree(v, h, ""); err != nil || describeSettings(h) == describeSettings(before) {
			return err
		}
		secrets := hostSecrets{Console: cmp.Or(secretsOf(v, name).Console, rand.Text())}
		return storedHosts.Put(w, name, h, seal(secrets), "set for the console")
	})
	if err != nil || h == nil {
		return nil, revision, err
	}
	return r.newSurvey(r.core.View()).describeHost(h), revision, nil
}

func (r *Area) checkConsoleName(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	name, path, err := routing.ParseHost(text)
	switch {
	case err != nil:
		return "", model.InvalidField("name", "%v", err)
	case path != "" || strings.HasPrefix(name, "*"):
		return "", model.InvalidField("name", "the console needs one whole name; omit the path or the wildcard")
	case r.core.Keyless:
		return "", model.Errorf(model.Conflict, "%s: start it without that flag", keylessConsole)
	}
	return name, nil
}

// IsConsoleRequest reports whether a name is the console's host, and a secret is the ingress's.
func (r *Area) IsConsoleRequest(name, secret string) bool {
	expected := secretsOf(r.core.View(), name).Console
	return !r.core.Keyless && expected != "" && subtle.ConstantTimeCompare([]byte(expected), []byte(secret)) == 1
}

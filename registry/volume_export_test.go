package registry

import "context"

// UseFirstDefaults gives an app the defaults of one that the migration has found.
func UseFirstDefaults(ctx context.Context, r *Registry, path string) error {
	return r.core.MutateAsSystem(ctx, func(v View, w *Writes) error {
		a := v.AppAt(path).Clone()
		a.DefaultsVersion = 0
		w.App(a, "made older")
		return nil
	})
}

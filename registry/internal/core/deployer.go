package core

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/confine"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// DeployerOf returns the rules for the caller, or nil if that is no DEPLOYER.
func DeployerOf(ctx context.Context, r *Core) (*confine.Key, error) {
	p := model.PrincipalOf(ctx)
	if p.Role != model.Deployer {
		return nil, nil
	}
	k := &confine.Key{Principal: p, DefaultRegistry: r.Opts.DefaultRegistry, Now: r.Opts.Now()}
	if r.Logins == nil {
		return k, nil
	}
	logins, err := r.Logins.RegistryLogins(ctx)
	if err != nil {
		return nil, err
	}
	for _, l := range logins {
		if l.Password != "" || l.IdentityToken != "" {
			k.Logins = append(k.Logins, l.Host)
		}
	}
	return k, nil
}

// CheckDeployer applies a check to the present state if the caller is a DEPLOYER.
func CheckDeployer(ctx context.Context, r *Core, check func(*confine.Key, View) error) error {
	k, err := DeployerOf(ctx, r)
	if k == nil {
		return err
	}
	return check(k, r.View())
}

// CheckDeployerInput returns FORBIDDEN if the caller is a DEPLOYER and an input reaches beyond its project.
func CheckDeployerInput(ctx context.Context, r *Core, in *model.DeployAppInput) error {
	return CheckDeployer(ctx, r, func(k *confine.Key, v View) error { return k.CheckInput(v, in) })
}

// CheckDeployerVolume returns FORBIDDEN if the caller is a DEPLOYER and a volume is not its own.
func CheckDeployerVolume(ctx context.Context, r *Core, name string) error {
	return CheckDeployer(ctx, r, func(k *confine.Key, v View) error { return k.CheckVolume(v, name) })
}

// RequireProject returns FORBIDDEN unless the caller's key is valid for all of a project.
func RequireProject(ctx context.Context, name string) error {
	if scope := state.ScopeOf(ctx); scope.Project() != "" && !scope.SeesProject(name) {
		return model.PrincipalOf(ctx).BeyondProject("use the project %.80q: name its own, as with -p %s",
			model.Redacted(name), scope.Project())
	}
	return RequireWholeCluster(ctx)
}

// Confined returns a mutation that fails if the caller is a DEPLOYER and the result reaches beyond its project.
func Confined(ctx context.Context, r *Core, m state.Mutation) state.Mutation {
	switch k, err := DeployerOf(ctx, r); {
	case err != nil:
		return func(View, *Writes) error { return err }
	case k != nil:
		return state.Verified(m, k.Verify)
	}
	return m
}

// Try runs a caller's mutation on a copy of the state, and refuses what Mutate would.
func Try(ctx context.Context, r *Core, m state.Mutation) error {
	return r.Commits.Try(Confined(ctx, r, m))
}

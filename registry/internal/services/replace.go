package services

import (
	"context"

	"github.com/muster-cloud/muster/model"
)

// replace gives a registered external service the settings of the input.
func (c externalChange) replace(ctx context.Context, v View, w *Writes, stored *model.Service) (*model.Service, error) {
	if c.mayTakeOver(model.PrincipalOf(ctx), v, stored) {
		unreported := stored.Clone()
		unreported.Health = model.HealthUnknown
		unreported.CheckResults = nil
		return c.update(ctx, v, w, unreported)
	}
	if _, err := findServiceToChange(ctx, v, stored.ID); err != nil {
		return nil, err
	}
	return c.update(ctx, v, w, stored)
}

// mayTakeOver reports whether a REGISTRAR may succeed another one, whose key is revoked or has expired.
func (c externalChange) mayTakeOver(principal model.Principal, v View, stored *model.Service) bool {
	owner := stored.External.Registrar
	if principal.Role != model.Registrar || owner == "" || owner == principal.Key {
		return false
	}
	if key := v.Key(owner); key != nil && c.area.KeyStatus(key) == model.KeyActive {
		return false
	}
	return checkRegistrarRights(principal, stored) == nil
}

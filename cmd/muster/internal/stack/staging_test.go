package stack_test

import (
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

func TestUp_StagingGetsItsOwnDomainInPlaceOfProductions(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", `services:
  web:
    image: stand-in
    x-muster:
      stable_for: 0s
      hosts: [shop.internal, {host: shop.internal/admin, allow_from: [192.0.2.1]}]
`)
	c.muster(exit.OK, "up")

	c.muster(exit.Conflict, "up -p staging", "muster up -p staging --host web=DOMAIN", "not --remove-host")
	c.muster(exit.OK, "up -p staging --host web=test.internal",
		"test.internal and test.internal/admin", "does not serve shop.internal, shop.internal/admin")

	c.muster(exit.OK, "up -p staging", "no changes", "not shop.internal")
	c.muster(exit.OK, "app show staging/web", "test.internal/admin", "192.0.2.1", "not shop.internal")
	c.muster(exit.OK, "app show shop/web", "shop.internal/admin", "not test.internal")
}

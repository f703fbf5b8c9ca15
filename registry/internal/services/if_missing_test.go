package services_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestIfMissing_ReturnsOnlyAServiceOfTheSameKindAndOwner(t *testing.T) {
	onGrantedNode(t, func(t *testing.T, n *nodeSite) {
		ifMissing := func(in *model.DeployServiceInput) { in.IfMissing = true }
		fixture.Equal(t, "the second deployment", n.Deploy(t, ifMissing).ID, n.Deploy(t, ifMissing).ID)
		in := n.cache()
		in.IfMissing = true
		fixture.Equal(t, "the second registration", n.publish(in).ID, n.publish(in).ID)

		in.Name, in.Port = "web", 81
		fixture.WantCode(t, fixture.ErrOf3(n.RegisterService(fixture.Ctx, in)), model.AlreadyExists)
		in.Name = "of-an-operator"
		fixture.NoError(t, fixture.ErrOf3(n.RegisterService(fixture.Ctx, in)))
		fixture.WantCode(t, fixture.ErrOf3(n.RegisterService(n.agent(), in)), model.Forbidden)
	})
}

package services_test

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/externalcheck"
)

// registrationSetting is a field of RegisterServiceInput that becomes a part of the service.
type registrationSetting struct {
	field      string
	value      any // differs from that of a plain registration
	inInstance bool
	external   bool
	// isStored reports whether a service has the value.
	isStored func(*model.Service) bool
}

func registrationSettings() []registrationSetting {
	return []registrationSetting{
		{
			field: "Port", value: 8081, inInstance: true, external: true,
			isStored: func(s *model.Service) bool { return s.Port == 8081 },
		},
		{
			field: "Publish", value: &model.Published{Port: 31001, Protocol: model.TCP}, inInstance: true,
			isStored: func(s *model.Service) bool { return s.Publish != nil && s.Publish.Port == 31001 },
		},
		{
			field: "Ports", value: []model.PortMapping{{Port: 31002}, {Port: 31003, Target: 90}}, inInstance: true,
			isStored: func(s *model.Service) bool { return len(s.Ports()) == 2 && s.Ports()[1].Port == 31003 },
		},
		{
			field: "Checks", value: []model.Check{{Name: "other", Kind: model.TTLCheck}}, inInstance: true, external: true,
			isStored: func(s *model.Service) bool { return len(s.Checks) == 1 && s.Checks[0].Name == "other" },
		},
		{
			field:      "RegisterWhenStable",
			value:      []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}},
			inInstance: true, external: true,
			isStored: func(s *model.Service) bool {
				return len(s.RegisterWhenStable) == 1 && s.RegisterWhenStable[0].Cluster == "prod"
			},
		},
		{
			field: "StableFor", value: time.Minute, inInstance: true, external: true,
			isStored: func(s *model.Service) bool { return s.StableFor == time.Minute },
		},
		{
			field: "RequireReachable", value: true, inInstance: true,
			isStored: func(s *model.Service) bool { return s.RequireReachable },
		},
		{
			field: "RemoveAfter", value: time.Hour, inInstance: true, external: true,
			isStored: func(s *model.Service) bool { return s.RemoveAfter == time.Hour },
		},
		{
			field: "Labels", value: model.Map{"team": "shop"}, inInstance: true, external: true,
			isStored: func(s *model.Service) bool { return s.Labels["team"] == "shop" },
		},
		{
			field: "Address", value: "127.0.0.3", external: true,
			isStored: func(s *model.Service) bool { return s.Address() == "127.0.0.3" },
		},
		{
			field: "NodeID", value: "n1", external: true,
			isStored: func(s *model.Service) bool { return s.External.NodeUID != "" },
		},
	}
}

// A new field of registerService must get a row in registrationSettings, the table of settings that
// TestRegistrationSettings_ArriveOnEachPath tests.
func TestRegistrationSettings_HaveEachFieldOfTheInput(t *testing.T) {
	t.Parallel()
	// These fields identify the service or steer the request, and are no settings of the service.
	notSettings := []string{"Project", "InstanceID", "Name", "RequestID", "IfMissing", "Replace"}

	for _, field := range reflect.VisibleFields(reflect.TypeFor[model.RegisterServiceInput]()) {
		isOfField := func(setting registrationSetting) bool { return setting.field == field.Name }
		isSetting := !field.Anonymous && !slices.Contains(notSettings, field.Name)
		if isSetting && !slices.ContainsFunc(registrationSettings(), isOfField) {
			t.Errorf("%s has no row in registrationSettings; see the checklist in doc.go", field.Name)
		}
	}
}

// Each setting, a field of RegisterServiceInput, arrives in the service on every path: a registration, an update, and a
// registration with Replace. The setting survives an update that doesn't name it, and a restart of the server. An
// update or a replacement with the plain input, which lacks the setting's value, takes it away again.
func TestRegistrationSettings_ArriveOnEachPath(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	ttlCheck := []model.Check{{Name: "alive", Kind: model.TTLCheck}}
	for _, setting := range registrationSettings() {
		if setting.inInstance {
			t.Run(setting.field+" in an instance", func(t *testing.T) {
				// The server of each case starts with a running instance, i-1.
				plain := model.RegisterServiceInput{InstanceID: "i-1", Name: "api", Port: 8080, Checks: ttlCheck}
				wantSettingArrivesOnEachPath(t, plain, setting)
			})
		}
		if setting.external {
			t.Run(setting.field+" of an external service", func(t *testing.T) {
				plain := model.RegisterServiceInput{Address: "127.0.0.2", Name: "api", Port: 8080, Checks: ttlCheck}
				wantSettingArrivesOnEachPath(t, plain, setting)
			})
		}
	}
}

// openServerForSettings returns a server that accepts external services, and updates of services in its instance i-1.
func openServerForSettings(t *testing.T) *fixture.Host {
	t.Helper()
	server := fixture.NewHost(t, fixture.Setup{Opened: func(r *core.ControlPlane) { r.NewChecker = externalcheck.New }})
	node := fixture.NodeInput("n1", 4, 4096)
	node.UID, node.Incarnation, node.Features = &server.TheNode.UID, server.TheNode.Incarnation, model.Features()
	_, err := server.NodeSync.RegisterNode(fixture.Ctx, node)
	fixture.NoError(t, err)
	return server
}

// wantSettingArrivesOnEachPath gives a setting to the service of a plain registration on each path, and checks it.
func wantSettingArrivesOnEachPath(t *testing.T, plain model.RegisterServiceInput, setting registrationSetting) {
	t.Helper()
	server := openServerForSettings(t)
	plain.Labels = model.Map{} // nil would keep the stored labels
	withSetting := plain
	reflect.ValueOf(&withSetting).Elem().FieldByName(setting.field).Set(reflect.ValueOf(setting.value))
	register := func(input model.RegisterServiceInput) *model.Service {
		service, _, err := server.RegisterService(fixture.Ctx, input)
		fixture.NoError(t, err)
		return service
	}
	update := func(input model.UpdateServiceInput) *model.Service {
		service, _, err := server.UpdateService(fixture.Ctx, input)
		fixture.NoError(t, err)
		return service
	}
	wantSetAfter := func(path string, service *model.Service) {
		if !setting.isStored(service) {
			t.Errorf("after %s, the service lacks the value of %s", path, setting.field)
		}
	}
	wantUnsetAfter := func(path string, service *model.Service) {
		if setting.isStored(service) {
			t.Errorf("after %s, the service still has the value of %s", path, setting.field)
		}
	}

	service := register(withSetting)
	wantSetAfter("a registration", service)
	wantSetAfter("an update that names nothing", update(model.UpdateServiceInput{ID: service.ID}))
	wantSetAfter("a restart", loadService(t, server, service.ID))
	wantUnsetAfter("an update to the plain registration", update(plain.AsUpdate(service.ID)))
	wantSetAfter("an update with the setting", update(withSetting.AsUpdate(service.ID)))

	// An external service with another endpoint is another service, so replace can't change those two fields.
	if isEndpoint := setting.field == "Address" || setting.field == "Port"; !isEndpoint || !plain.IsExternal() {
		plain.Replace, withSetting.Replace = true, true
		wantUnsetAfter("a replacement by the plain registration", register(plain))
		wantSetAfter("a replacement with the setting", register(withSetting))
	}
}

// loadService returns a service as a restarted server would read it from the database.
func loadService(t *testing.T, server *fixture.Host, id model.ServiceID) *model.Service {
	t.Helper()
	stored, err := server.Database.Load(fixture.Ctx)
	fixture.NoError(t, err)
	return stored.Services[slices.IndexFunc(stored.Services, func(s *model.Service) bool { return s.ID == id })]
}

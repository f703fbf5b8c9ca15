package services

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/compare"
	"github.com/muster-cloud/muster/server/core/fleet"
)

// registrationDifferences returns how an existing service differs from the one that a registration would create.
// requested has the name and the settings of the input, and gets the defaults of an external service here.
func registrationDifferences(
	v View, existing *model.Service, input *model.RegisterServiceInput, requested *model.Service,
) []model.FieldChange {
	var nodeDifference []model.FieldChange
	if external := existing.External; external != nil {
		requested.External = external
		requested.Checks = withDNSPorts(existing, requested)
		if input.RegisterWhenStable == nil && external.DefaultEntries {
			requested.RegisterWhenStable = existing.RegisterWhenStable
		} else if input.RegisterWhenStable == nil {
			requested.RegisterWhenStable = defaultEntries(v, existing, requested)
		}
		nodeDifference = fleet.NodeDifference(v, external.NodeUID, input.NodeID)
		if external.NodeUID == "" {
			nodeDifference = compare.Field("nodeId", "", input.NodeID)
		}
	}
	return slices.Concat(
		statusDifference(v, existing),
		exposureDifferences(existing, requested),
		nodeDifference,
		compare.Labels(existing.Labels, input.Labels),
	)
}

// deploymentDifferences returns how an existing service differs from the one that a deployment would create. If the
// deployment would launch an instance, they include the differences of the service's instance.
func (r *Area) deploymentDifferences(
	v View, existing *model.Service, input *model.DeployServiceInput,
) []model.FieldChange {
	var image *model.Image
	var instanceDifferences []model.FieldChange
	if instance := v.Instance(existing.InstanceID); instance != nil && input.InstanceID == nil {
		launch := input.Launch()
		image = r.catalog.FindImage(v, launch.Image)
		// An update changes the labels of the service, and not those that its instance got at the launch.
		instanceDifferences = append(r.fleet.ContainerDifferences(v, instance, &launch),
			compare.Labels(existing.Labels, input.Labels)...)
	}
	complete, _ := input.WithImage(image) // a setting that this image lacks is then a difference
	requested := r.NewService(v, &complete)
	if requested.SHA256 == "" { // the checksum of the first download applies
		requested.SHA256 = existing.SHA256
	}
	return slices.Concat(
		statusDifference(v, existing),
		instanceDifferences,
		compare.Settings(programSettings(existing), programSettings(requested)),
		exposureDifferences(existing, requested),
		compare.HiddenValues("env.", existing.Env, requested.Env),
		compare.HiddenValues("runtime.secrets.", secretFiles(v, existing), secretFiles(v, requested)),
	)
}

func statusDifference(v View, service *model.Service) []model.FieldChange {
	switch service.Status {
	case model.ServiceDeploying, model.ServiceRestarting:
		return nil
	case model.ServicePending:
		if instance := v.AnyInstance(service.InstanceID); instance != nil && fleet.RunsOrStarts(instance) {
			return nil
		}
	}
	return compare.Field("status", string(service.Status), string(model.ServiceRunning))
}

// exposureDifferences compares the settings that registered and deployed services share. A node port that the server
// has chosen counts as the request for any port.
func exposureDifferences(existing, requested *model.Service) []model.FieldChange {
	return compare.Settings(exposureSettings(fleet.WithoutAssignedPorts(existing)), exposureSettings(requested))
}

func exposureSettings(service *model.Service) []compare.Setting {
	return []compare.Setting{
		{Field: "port", Text: compare.Text(service.Port)},
		{Field: "ports", Text: compare.Set(service.Ports())},
		{Field: "checks", Text: compare.Set(service.Checks)},
		{Field: "registerWhenStable", Text: compare.Set(service.RegisterWhenStable)},
		{Field: "stableFor", Text: service.StableFor.String()},
		{Field: "requireReachable", Text: fmt.Sprint(service.RequireReachable)},
		{Field: "removeAfter", Text: compare.Text(service.RemoveAfter)},
	}
}

func programSettings(service *model.Service) []compare.Setting {
	runtime := service.Runtime
	runtime.Ports = nil // see exposureSettings
	runtime.Secrets = base.Edited(runtime.Secrets, func(mount *model.SecretMount) { mount.ID, mount.Value = "", nil })
	return append([]compare.Setting{
		{Field: "deployUrl", Text: service.DeployURL},
		{Field: "sha256", Text: service.SHA256},
		{Field: "command", Text: compare.Words(service.Command)},
		{Field: "user", Text: service.User},
		{Field: "dir", Text: service.Dir},
		{Field: "stopSignal", Text: service.StopSignal},
		{Field: "restart", Text: compare.Text(service.Restart)},
		{Field: "drainFor", Text: service.DrainFor.String()},
	}, compare.RuntimeSettings("runtime.", runtime)...)
}

// secretFiles returns the values in Runtime.Secrets by their paths, for a stored service or a requested one.
func secretFiles(v View, service *model.Service) model.Map {
	files := model.Map{}
	for _, mount := range service.Runtime.Secrets {
		value := mount.Value
		if service.Revision != 0 { // the id in a request gives no access to a stored value
			value, _ = base.LoadSecret(v, mount.ID)
		}
		files[mount.Path] = string(value)
	}
	return files
}

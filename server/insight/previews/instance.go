package previews

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/health/effects"
)

// instanceDescribers has the mutations of instances and services.
func instanceDescribers() map[string]describer {
	return map[string]describer{
		"stopInstance": fromObject(findInstance, func(r request, i *model.Instance) sentences {
			return effects.StopInstance(r.v, i)
		}),
		"restartInstance": fromObject(findInstance, func(r request, i *model.Instance) sentences {
			return effects.RestartInstance(r.v, i, r.Rescue)
		}),
		"terminateInstance": fromObject(findInstance, func(r request, i *model.Instance) sentences {
			return effects.TerminateInstance(r.v, i)
		}),
		"moveInstance":    fromObject(findInstance, describeMove),
		"restoreInstance": fromObject(findInstance, describeInstanceRestore),
		"stopService": fromObject(findService, func(_ request, s *model.Service) sentences {
			return effects.StopService(s)
		}),
		"restartService": fromObject(findService, describeServiceRestart),
		"removeService": fromObject(findService, func(r request, s *model.Service) sentences {
			return effects.RemoveService(r.v, s)
		}),
	}
}

func findInstance(r request) (*model.Instance, error) {
	instance, err := r.core.FindInstance(r.v.Scope, r.ID)
	if err == nil && instance == nil {
		return nil, model.Errorf(model.NotFound, "there is no instance %.120q: see the list of instances", r.ID)
	}
	return instance, err
}

func findService(r request) (*model.Service, error) {
	service, err := r.core.FindService(r.v.Scope, r.ID)
	if err == nil && service == nil {
		return nil, model.Errorf(model.NotFound, "there is no service %.120q: see the list of services", r.ID)
	}
	return service, err
}

func describeServiceRestart(r request, s *model.Service) sentences {
	if fleet.WithPresentSecrets(r.v, s) == nil {
		return effects.RestartService(s)
	}
	return append(effects.RestartInstance(r.v, r.v.Instance(s.InstanceID), false), s.Name+" gets the new value of a secret")
}

func describeMove(_ request, instance *model.Instance) sentences {
	if instance.Status != model.Running {
		return sentences{"the volumes of " + instance.Name + " are copied to the new node"}
	}
	return sentences{
		"the volumes of " + instance.Name + " are copied while it runs",
		"it then shuts down for the last changes, and boots on the new node",
	}
}

func describeInstanceRestore(_ request, instance *model.Instance) sentences {
	all := sentences{"the present volumes of " + instance.Name + " are replaced, and kept under other names"}
	if instance.Status == model.Running {
		return append(all, "it shuts down after the download, and boots from the backup")
	}
	return all
}

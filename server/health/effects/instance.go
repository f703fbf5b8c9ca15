package effects

import (
	"cmp"
	"path"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// StopInstance describes stopInstance.
func StopInstance(v View, instance *model.Instance) Sentences {
	return Sentences{"instance " + InstanceName(instance) + " is stopped; its disk stays"}.
		Naming("these services stop with it", servicesOf(v, instance.ID))
}

// RestartInstance describes restartInstance.
func RestartInstance(v View, instance *model.Instance, isRescue bool) Sentences {
	effect := " is stopped and started again"
	if isRescue {
		effect = " is stopped, and started once without its init, command and services"
	}
	sentences := Sentences{"instance " + InstanceName(instance) + effect}.
		Naming("these services stop with it", servicesOf(v, instance.ID))
	return append(sentences, StartInstance(instance)...)
}

// StartInstance describes startInstance. It returns nothing unless a restored server could not verify the mounts.
func StartInstance(instance *model.Instance) Sentences {
	if !instance.HasUnknownMounts() {
		return nil
	}
	return Sentences{"instance " + instance.Name + " starts with the mounts of the server's backup, which may be " +
		"outdated: " + base.JoinFunc(instance.Volumes, ", ", model.VolumeMount.FlagValue)}
}

// TerminateInstance describes terminateInstance.
func TerminateInstance(v View, instance *model.Instance) Sentences {
	data := "its disk is deleted; volumes stay"
	if instance.Root != nil {
		data = "its root stays in the volume " + instance.RootVolume() + "; its other volumes stay too"
	}
	name := InstanceName(instance)
	if name != string(instance.ID) {
		name += " (" + string(instance.ID) + ")"
	}
	sentences := Sentences{"instance " + name + " is terminated, and " + data}.
		Naming("these services are deleted", servicesOf(v, instance.ID)).
		Naming("these domains are removed", DomainsOf(v, string(instance.ID)))
	if base.ReplicaIn(v, instance) != nil {
		return append(sentences, "its app starts another replica")
	}
	return sentences
}

// StopService describes stopService.
func StopService(service *model.Service) Sentences {
	return Sentences{"service " + service.Name + " stays stopped until you start it"}
}

// RestartService describes restartService.
func RestartService(service *model.Service) Sentences {
	return Sentences{"service " + service.Name + " is stopped and started again"}
}

// RemoveService describes removeService.
func RemoveService(v View, service *model.Service) Sentences {
	if service.Announced {
		return Sentences{
			"service " + service.Name + " is deleted with its checks, entries and forwarded ports",
			"the program keeps running",
		}
	}
	sentences := Sentences{"service " + service.Name + " is stopped and deleted"}
	if service.OwnsInstance {
		sentences = append(sentences, "its instance "+string(service.InstanceID)+" is deleted with its disk").
			Naming("the instance also has these services", servicesOf(v, service.InstanceID, service.ID)).
			Naming("these domains are removed", DomainsOf(v, string(service.InstanceID)))
	}
	if service.Replica != nil {
		sentences = append(sentences, "its app starts another replica")
	}
	return sentences
}

// InstanceName returns the name of an instance. That of a replica begins with its project, because each project may have
// a db-1.
func InstanceName(instance *model.Instance) string {
	project, _ := path.Split(instance.OwnerPath())
	return project + cmp.Or(instance.Name, string(instance.ID))
}

// servicesOf returns the names of the services in an instance, apart from some.
func servicesOf(v View, id model.InstanceID, except ...model.ServiceID) (names []string) {
	for _, service := range v.ServicesOf(id) {
		if !service.Gone() && !slices.Contains(except, service.ID) {
			names = append(names, service.Name)
		}
	}
	return names
}

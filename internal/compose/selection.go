package compose

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// Selection is a part of a project.
type Selection struct {
	project *Project
	others  []*Service
}

// Select reduces the project to some services, and with dependencies to those that they need. The whole files still
// decide what local paths become. NOT_FOUND: a name is that of no active service.
func (p *Project) Select(names []string, dependencies bool) (*Selection, error) {
	selection := &Selection{project: p}
	if len(names) == 0 || len(p.Services) == 0 {
		return selection, nil
	}
	wanted := map[string]bool{}
	for _, name := range names {
		s := p.Service(name)
		if s == nil {
			return nil, UnknownService(name, sortedKeys(p.spec.AllServices()))
		}
		wanted[s.Name] = true
	}
	for _, s := range slices.Backward(p.InOrder()) {
		for name := range s.spec.DependsOn {
			wanted[name] = wanted[name] || dependencies && wanted[s.Name]
		}
	}
	selection.others = slices.DeleteFunc(slices.Clone(p.Services), func(s *Service) bool { return wanted[s.Name] })
	p.Services = slices.DeleteFunc(p.Services, func(s *Service) bool { return !wanted[s.Name] })
	p.external = slices.DeleteFunc(p.external, func(name string) bool { return !p.mounts(name) })
	p.Binds = slices.DeleteFunc(p.Binds, func(b *Bind) bool {
		if b.Kind == model.BindInPlace && !b.Remembered { // so that the other services follow
			return false
		}
		return !p.mounts(b.Volume) && !slices.ContainsFunc(b.uses, func(u bindUse) bool { return wanted[u.service.Name] })
	})
	if p.isSelfContained() {
		p.Files.DropFindings(wanted)
	}
	return selection, nil
}

// UnknownService returns the error for a name that is none of known.
func UnknownService(name string, known []string) error {
	if len(known) == 0 {
		return model.Errorf(model.NotFound, "no such service: %s; nothing of this project is deployed", name)
	}
	return model.Errorf(model.NotFound, "no such service: %s; the project has %s", name, strings.Join(known, ", "))
}

func (p *Project) mounts(volume string) bool {
	return volume != "" && slices.ContainsFunc(p.Services, func(s *Service) bool {
		return slices.ContainsFunc(s.App.Volumes, func(m model.VolumeMount) bool { return m.Name == volume })
	})
}

// isSelfContained reports whether no finding on another service can concern those that are left. Labels of one service
// may protect the host of another, and a shared path or build has its finding at one of its users.
func (p *Project) isSelfContained() bool {
	borrows := func(s *Service) bool {
		return len(s.App.Hosts) > 0 || len(s.spec.VolumesFrom) > 0 || s.Image.Build != nil && s.spec.Build == nil
	}
	isRefused := func(b *Bind) bool { return b.Kind == "" }
	return !slices.ContainsFunc(p.Services, borrows) && !slices.ContainsFunc(p.Binds, isRefused)
}

// Input returns the project's input, in which the other services are skipped too.
func (s *Selection) Input() model.ApplyProjectInput {
	in := s.project.Input()
	for _, other := range s.others {
		other.Skip = true
		in.Apps = append(in.Apps, other.ProjectAppInput)
	}
	for k, a := range in.Apps {
		if a.Skip {
			in.Apps[k].App = model.DeployAppInput{Name: a.App.Name, Hosts: withoutSettings(a.App.Hosts)}
			in.Apps[k].App.Volumes = a.App.Volumes
			in.Apps[k].VariableUses = nil
			in.Jobs = slices.DeleteFunc(slices.Clone(in.Jobs), func(j model.JobInput) bool { return j.App == a.App.Name })
		}
	}
	return in
}

// withoutSettings returns the hosts of a skipped service as far as the server needs them, to see whether the
// request leaves out the move, the new name or the restriction of a domain.
func withoutSettings(hosts []model.HostInput) (names []model.HostInput) {
	for _, h := range hosts {
		names = append(names, model.HostInput{
			Host:         h.Host,
			RedirectTo:   h.RedirectTo,
			Logins:       h.Logins,
			AllowFrom:    h.AllowFrom,
			ForwardAuth:  h.ForwardAuth,
			Untranslated: h.Untranslated,
			Waive:        h.Waive,
		})
	}
	return names
}

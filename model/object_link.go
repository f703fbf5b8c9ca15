package model

import (
	"cmp"
	"fmt"
	"strings"
)

// ObjectID returns the id of the project in the API and in the change log.
func (p *Project) ObjectID() string { return "project:" + strings.ToLower(p.Name) }

// ObjectID returns the id of the job in the API and in the change log.
func (j *Job) ObjectID() string { return "job:" + qualifyJob(j.Path()) }

// ObjectID returns the id of the run in the API and in the change log.
func (r *JobRun) ObjectID() string {
	return fmt.Sprintf("job_run:%s/%010d", qualifyJob(r.Job), r.Number)
}

func qualifyJob(path string) string {
	if !strings.Contains(path, "/") {
		path = DefaultProject + "/" + path
	}
	return strings.ToLower(path)
}

// ObjectID returns the id of the host in the API and in the change log.
func (h *Host) ObjectID() string { return "host:" + h.Name + h.Path }

// ObjectID returns the id of the secret in the API and in the change log.
func (s *Secret) ObjectID() string { return "secret:" + s.Project + "/" + s.Name }

// Key returns a text that is unique among the volumes of all nodes.
func (v *Volume) Key() string { return v.Name + "/" + string(cmp.Or(v.NodeUID, "none")) }

// ProjectName returns the name, in lower case, of the project with an id or a name.
func ProjectName(idOrName string) string {
	return strings.ToLower(strings.TrimPrefix(idOrName, "project:"))
}

// ProjectFilter selects the objects of a project. Nil selects all objects.
type ProjectFilter struct {
	Project *string `json:"project,omitempty"` // its name or id
}

// Selects reports whether the filter names a project.
func (f *ProjectFilter) Selects() bool { return f != nil && f.Project != nil }

// Source returns the project that the filter selects as the start of links.
func (f *ProjectFilter) Source() LinkSource {
	return LinkSource{Project: &Project{Name: ProjectName(*f.Project)}}
}

// LinkSource is the object from which a link to other objects is followed. One field is set.
type LinkSource struct {
	Project  *Project
	App      *App
	Job      *Job
	Host     *Host
	Secret   *Secret
	Image    *Image
	Volume   *Volume
	Instance *Instance
	Service  *Service
}

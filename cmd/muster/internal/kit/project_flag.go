package kit

import (
	"errors"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/model"
)

// ProjectFlag is the value of --project in the commands for instances and services. Empty: it was not given.
type ProjectFlag string

// DeclareProject adds the flag. subject continues "PROJECT of".
func DeclareProject(f *pflag.FlagSet, p *ProjectFlag, subject string) {
	f.Var(p, "project", "`PROJECT` of "+subject+"; if unset, that of the key, or else "+model.DefaultProject)
}

// Set refuses the empty text of a variable without a value, which would otherwise mean the default project.
func (p *ProjectFlag) Set(text string) error {
	if text == "" {
		return errors.New("it is empty; name a project, or omit the flag")
	}
	*p = ProjectFlag(text)
	return nil
}

func (p *ProjectFlag) String() string { return string(*p) }

// Type names the value in the help.
func (p *ProjectFlag) Type() string { return "string" }

// IsOutsideOfMain reports whether an instance or a service is known to be in another project than the default one.
func IsOutsideOfMain(project string) bool { return project != "" && project != model.DefaultProject }

// QualifiedName returns the name by which every key finds an instance or a service.
func QualifiedName(project, name string) string {
	if IsOutsideOfMain(project) {
		return project + "/" + name
	}
	return name
}

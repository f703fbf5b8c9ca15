package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/inspect"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/cmd/muster/internal/session"
)

// inferringCommands returns the commands that take their project from the working directory. None removes or
// restores anything, or deploys. logs and ps do so by themselves.
func inferringCommands() []string {
	return []string{
		"exec", "forward", "why",
		"app show", "app history", "app logs", "app start", "app stop", "app restart", "app pause", "app resume",
		"job create", "job show", "job history", "job logs",
		"project backup", "project show", "project history", "project rehearsal", "project env list",
	}
}

// useProjectOfDirectory lets each command that takes a project, an app or a job infer or suggest its full name.
func useProjectOfDirectory(cli *kit.CLI, root *cobra.Command) {
	inferring := inferringCommands()
	for c := range kit.WalkCommands(root) {
		_, syntax, _ := strings.Cut(c.Use, " ")
		argument, _, _ := strings.Cut(syntax, " ")
		if argument == "" {
			continue
		}
		path := strings.TrimPrefix(c.CommandPath(), "muster ")
		infers, name := slices.Contains(inferring, path), nameOf(path, argument)
		switch takesProject := strings.HasPrefix(argument, "PROJECT"); {
		case takesProject && infers:
			projectdir.InferProject(cli, c)
		case takesProject:
			projectdir.SuggestProject(cli, c)
		case name.LookUp != nil:
			name.Infers, name.ReadLine = infers, kit.ReadLine
			name.Attach(cli, c)
		}
	}
}

// nameOf returns the zero Name if a command takes nothing within a project.
func nameOf(path, argument string) projectdir.Name {
	switch {
	case path == "why":
		return projectdir.Name{Locate: locateFirst, LookUp: inspect.LookUpSubject}
	case path == "logs":
		return projectdir.Name{Locate: locateUnless("project"), LookUp: projectdir.LookUpTarget, Reads: kit.ReadsOfName}
	case path == "cp":
		return projectdir.Name{Locate: session.LocateCopyName, LookUp: projectdir.LookUpTarget, Reads: kit.ReadsOfName}
	case path == "job create":
		return projectdir.Name{Locate: locateAppOfJob, LookUp: projectdir.LookUpApp}
	case argument == "[APP]": // deploy, whose file may name the project
		return projectdir.Name{Locate: locateUnless("file", "project"), LookUp: projectdir.LookUpApp}
	case argument == "APP|INSTANCE|SERVICE":
		return projectdir.Name{
			Locate:   locateFirst,
			LookUp:   projectdir.LookUpTarget,
			Reads:    kit.ReadsOfName,
			Suggests: true,
		}
	case argument == "APP":
		return projectdir.Name{Locate: locateFirst, LookUp: projectdir.LookUpApp, Suggests: true}
	case argument == "JOB" && strings.HasPrefix(path, "job "):
		return projectdir.Name{Locate: locateFirst, LookUp: projectdir.LookUpJob, Suggests: true}
	}
	return projectdir.Name{}
}

func locateFirst(c *cobra.Command, args []string) (string, func(string)) {
	isCommand := c.ArgsLenAtDash() == 0 && strings.Contains(c.Use, "COMMAND")
	if len(args) == 0 || isCommand {
		return "", nil
	}
	return args[0], func(name string) { args[0] = name }
}

// locateUnless is locateFirst for a command with flags that select the project.
func locateUnless(flags ...string) func(*cobra.Command, []string) (string, func(string)) {
	return func(c *cobra.Command, args []string) (string, func(string)) {
		if slices.ContainsFunc(flags, c.Flags().Changed) {
			return "", nil
		}
		return locateFirst(c, args)
	}
}

func locateAppOfJob(c *cobra.Command, args []string) (string, func(string)) {
	if job, _ := locateFirst(c, args); strings.Contains(job, "/") { // the app is one of the job's project
		return "", nil
	}
	app := c.Flags().Lookup("app").Value
	return app.String(), func(name string) { _ = app.Set(name) } // it accepts any text
}

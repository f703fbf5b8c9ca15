package stack

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/model"
)

// temporaryName matches the random name of a file or directory from mktemp.
var temporaryName = regexp.MustCompile(`\btmp\.[A-Za-z0-9]{10}\b`)

// describeInputs adds the files from which the version is made to a checkout.
func (u *up) describeInputs(ctx context.Context, c *model.Checkout) {
	dir := u.project.Files.Dir()
	add := func(kind model.InputKind, name, path string) *model.InputFile {
		c.Inputs = append(c.Inputs, model.InputFile{Name: name, Kind: kind, Tracked: projectdir.IsInGit(ctx, path)})
		return &c.Inputs[len(c.Inputs)-1]
	}
	addFile := func(kind model.InputKind, file composefile.File) *model.InputFile {
		name, _ := filepath.Rel(dir, file.Name) // both are absolute
		name = temporaryName.ReplaceAllString(name, "tmp.XXXXXXXXXX")
		if file.Content != nil {
			name = "(a pipe)"
		}
		return add(kind, name, file.Name)
	}

	for k, file := range u.source.Files {
		f := addFile(model.InputCompose, file)
		isImplied := k > 0 && u.source.AreFilesImplied
		isInRepository := c.Repository != "" || u.gitFailure != nil
		if isImplied && !f.Tracked && isInRepository {
			content, _ := os.ReadFile(file.Name) // it has just been read
			f.Checksum = fmt.Sprintf("%x", sha256.Sum256(content))
			f.Opens = u.findOpenedApps(ctx, k)
		}
	}
	readings, _ := u.project.Files.Readings()
	for _, file := range u.source.EnvFiles {
		if slices.ContainsFunc(readings, func(r composefile.Reading) bool { return r.From == file.Name }) {
			addFile(model.InputVariables, file)
		}
	}
	for _, r := range u.project.SecretFiles {
		addFile(model.InputSecret, composefile.File{Name: r.From})
	}
	addMount := func(source string) {
		path, _ := u.project.Files.LocalPath(source) // the translation has read it
		add(model.InputMount, source, path)
	}
	for _, f := range c.Files {
		addMount(f.Source)
	}
	for _, b := range u.project.Binds {
		if b.Volume != "" {
			addMount(b.Source)
		}
	}

	c.Profiles = u.source.Profiles
	if variable, _ := u.project.Files.Variable("COMPOSE_PROFILES"); len(c.Profiles) == 0 {
		c.Profiles = strings.Fields(strings.ReplaceAll(variable, ",", " "))
	}
}

// findOpenedApps returns the apps that the Compose file with an index opens.
func (u *up) findOpenedApps(ctx context.Context, file int) []string {
	translate := func(source composefile.Source) *compose.Project {
		files := composefile.LoadFor(ctx, source, u.flags.services)
		return compose.Translate(files, compose.Options{Binds: u.base.Binds, NoBuild: true, Preview: true})
	}
	without := u.source
	without.Files = slices.Delete(slices.Clone(without.Files), file, file+1)
	return translate(u.source).OpensMoreThan(translate(without)) // u.project also has the hosts of --host
}

// readLiveVersion reads the record of the version that the plan begins with.
func (u *up) readLiveVersion(ctx context.Context) error {
	if !u.isUpdate() {
		return nil
	}
	versions, err := u.api.ProjectVersions(ctx, u.result.Project)
	if len(versions) > 0 {
		u.liveVersion = versions[0]
	}
	return err
}

// warnOfMissingCommit warns if a plan would take back a commit that runs.
func (u *up) warnOfMissingCommit(ctx context.Context, plan *model.ProjectPlan) {
	live := u.liveVersion.Commit
	hasHistory := u.commit != nil || u.gitFailure != nil
	knowsCommits := live != nil && u.liveVersion.Origin != nil && hasHistory
	if !plan.Changed || plan.TakesOver != "" || !knowsCommits {
		return
	}
	lacksCommit, canTell := projectdir.LacksCommit(ctx, u.project.Files.Dir(), live, u.liveVersion.CreatedAt)
	if !canTell {
		plan.Warnings = append(plan.Warnings, model.Warning{
			Code: model.WarnCheckoutIncomplete,
			Message: fmt.Sprintf("this clone is shallow, so git cannot tell whether it would revert the live commit "+
				"%.7s (%s)", live.Hash, live.Subject),
			Avoid:       "fetch the history first, with git fetch --unshallow",
			Acknowledge: "give --acknowledge " + model.WarnCheckoutIncomplete,
		})
	}
	if !lacksCommit {
		return
	}
	lacks := "lacks"
	if u.gitFailure != nil {
		lacks = "may lack"
	}
	plan.Warnings = append(plan.Warnings, model.Warning{
		Code: model.WarnCommitMissing,
		Message: fmt.Sprintf("this checkout %s the live commit %.7s (%s), which %s has deployed, and would revert it",
			lacks, live.Hash, live.Subject, u.liveVersion.Actor),
		Avoid: "pull or merge it first",
	})
}

// omitOriginWarnings drops the warnings that protect the live version from another commit or other files, if the plan
// is only tried out: in a copy, or in a rehearsal that leaves the project as it is.
func (u *up) omitOriginWarnings(plan *model.ProjectPlan) {
	if !u.isCopy && !u.flags.rehearsal.only {
		return
	}
	codes := []string{model.WarnCommitMissing, model.WarnOtherInputs, model.WarnMountChanged}
	plan.Warnings = slices.DeleteFunc(plan.Warnings, func(w model.Warning) bool { return slices.Contains(codes, w.Code) })
}

// printOrigin says where a plan comes from and where it goes, once.
func (u *up) printOrigin(w io.Writer) {
	if u.hasPrintedOrigin {
		return
	}
	u.hasPrintedOrigin = true
	printLine(w, "cluster  %s", u.DescribeCluster())
	printLine(w, "project  %s", u.result.Project)
	printLine(w, "files    %s", u.describeFiles())
	if u.commit != nil {
		printLine(w, "commit   %s", describeCommit(u.commit))
	}
	if u.liveVersion.Commit != nil {
		printLine(w, "live     %s", describeCommit(u.liveVersion.Commit))
	}
	printLine(w, "")
}

// printDestination is printOrigin in one line.
func (u *up) printDestination(w io.Writer) {
	if u.hasPrintedOrigin {
		return
	}
	text := "cluster " + u.DescribeCluster() + ", project " + u.result.Project
	if u.commit != nil {
		text += ", commit " + describeCommit(u.commit)
	}
	printLine(w, "%s", text)
}

// describeFiles names the Compose files and the env files.
func (u *up) describeFiles() string {
	var names []string
	for _, f := range u.inputs {
		if f.Kind != model.InputCompose && f.Kind != model.InputVariables {
			continue
		}
		if u.commit != nil && !f.Tracked {
			f.Name += " (not in git)"
		}
		names = append(names, f.Name)
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

func describeCommit(c *model.GitCommit) string {
	text := fmt.Sprintf("%.7s %s", c.Hash, c.Subject)
	if c.Clean != nil && !*c.Clean {
		return text + " (modified)"
	}
	return text
}

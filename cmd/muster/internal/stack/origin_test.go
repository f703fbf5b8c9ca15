package stack_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/model"
)

const teamFiles = `services:
  web:
    image: minimal
    command: serve
    expose: [80]
    environment: {MODE: "${MODE:-live}"}
    secrets: [pw]
    volumes: ["./site.conf:/site.conf:ro"]
    x-muster: {stable_for: 0s, drain_for: 0s}
  debug: {image: minimal, command: serve, profiles: [debug], x-muster: {stable_for: 0s, drain_for: 0s}}
secrets: {pw: {file: pw.txt}}
-- site.conf --
a
-- pw.txt --
a
`

const commit = "git add .; git -c user.name=u -c user.email=u@shop.test commit -qm "

// guard is how up is expected to react to a difference between two checkouts.
type guard struct {
	code       string // empty: nothing
	ignoresYes bool   // only --acknowledge accepts it
}

// difference is a way in which the inputs of a second checkout differ from the live ones.
type difference string

const (
	addedUntracked   difference = "an untracked one is added"
	changedUntracked difference = "an untracked one has other content"
	missingUntracked difference = "an untracked one is missing"
	changedTracked   difference = "a tracked one has changed"
)

// inputCase prepares the checkout that deploys first, and then the second one.
type inputCase struct {
	first, second string
	want          guard
}

func inputCases() map[model.InputKind]map[difference]inputCase {
	const (
		openPort   = `echo 'services: {web: {ports: ["8081:80"]}}' >compose.override.yaml`
		otherPort  = `echo 'services: {web: {ports: ["8082:80"]}}' >compose.override.yaml`
		addLabel   = `echo 'services: {web: {labels: {a: b}}}' >compose.override.yaml`
		hideSecret = "git rm -q --cached pw.txt; echo pw.txt >>.gitignore; " + commit + "two"
		hideMount  = "git rm -q --cached site.conf; echo site.conf >>.gitignore; " + commit + "two"
	)
	return map[model.InputKind]map[difference]inputCase{
		model.InputCompose: {
			addedUntracked:   {"", openPort, guard{model.WarnOverrideOpens, true}},
			changedUntracked: {openPort, addLabel, guard{model.WarnOverrideReplaced, true}},
			missingUntracked: {openPort, "", guard{model.WarnOverrideReplaced, true}},
			changedTracked:   {openPort + "; " + commit + "two", otherPort, guard{}},
		},
		model.InputVariables: {
			addedUntracked:   {"", "echo MODE=test >.env", guard{model.WarnVariableChanged, true}},
			changedUntracked: {"echo MODE=a >.env", "echo MODE=b >.env", guard{model.WarnVariableChanged, true}},
			missingUntracked: {"echo MODE=a >.env", "", guard{model.WarnVariableUnset, true}},
			changedTracked:   {"echo MODE=a >.env; " + commit + "two", "echo MODE=b >.env", guard{}},
		},
		model.InputSecret: {
			addedUntracked:   {"", hideSecret + "; echo b >pw.txt", guard{model.WarnVariableChanged, true}},
			changedUntracked: {hideSecret, "echo b >pw.txt", guard{model.WarnVariableChanged, true}},
			missingUntracked: {hideSecret, ": >pw.txt", guard{model.WarnVariableChanged, true}},
			changedTracked:   {"", "echo b >pw.txt", guard{}},
		},
		model.InputMount: {
			addedUntracked:   {"", hideMount + "; echo b >site.conf", guard{model.WarnMountChanged, false}},
			changedUntracked: {hideMount, "echo b >site.conf", guard{model.WarnMountChanged, false}},
			missingUntracked: {hideMount, ": >site.conf", guard{model.WarnMountChanged, false}},
			changedTracked:   {"", "echo b >site.conf", guard{}},
		},
	}
}

func TestUp_ComparesEachKindOfInput(t *testing.T) {
	shared := newCluster(t, 1)
	differences := []difference{addedUntracked, changedUntracked, missingUntracked, changedTracked}
	for _, kind := range model.InputKinds() {
		for k, d := range differences {
			t.Run(fmt.Sprint(kind, ": ", d), func(t *testing.T) {
				one, found := inputCases()[kind][d]
				if !found {
					t.Fatal("inputCases has no row")
				}
				c, name := &cluster{t, shared.env}, fmt.Sprint(strings.ToLower(string(kind)), k)
				c.enter(name, teamFiles)
				c.sh("git init -q; " + commit + "one\n" + one.first + "\ngit clone -q . ../second/" + name)
				c.muster(exit.OK, "up", "not warning: the live", "not warning: this checkout would add")
				defer c.muster(exit.OK, "down -p "+name)
				t.Chdir("../second/" + name)
				c.sh(one.second)
				c.checkGuard(one.want)
			})
		}
	}
}

func (c *cluster) checkGuard(want guard) {
	c.t.Helper()
	switch {
	case want.code == "":
		c.onTerminal(exit.OK, "up", "", "not Continue?", "not to avoid that, select")
	case want.ignoresYes:
		c.muster(exit.Conflict, "up --yes", "to avoid that,", "needs --acknowledge "+want.code)
	default:
		c.muster(exit.OK, "up --plan -o json", want.code)
		c.onTerminal(exit.Conflict, "up", "n\n", "to avoid that,", "Continue?", "nothing has changed")
		c.muster(exit.Conflict, "up", "needs --acknowledge "+want.code)
		c.muster(exit.OK, "up --yes")
	}
}

func TestUp_WarnsOfOtherInputsOnlyIfTheyMayBeASlip(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", teamFiles)
	c.write("more.yaml", "services: {web: {labels: {a: b}}}")
	c.write("staging.yaml", "services: {web: {ports: ['8081:80']}}")
	c.sh("git init -q; " + commit + "one; git clone -q . ../second/shop")
	const plan, more, quiet = " --plan -o json", "up -f compose.yaml -f more.yaml", "not " + model.WarnOtherInputs
	c.muster(exit.OK, "up")
	c.muster(exit.OK, "up -f compose.yaml -f staging.yaml"+plan, model.WarnOtherInputs)
	c.write("staging.env", "MODE=other")
	c.muster(exit.OK, "up --env-file staging.env"+plan, model.WarnOtherInputs)
	c.write(".env", "MODE=other")
	c.muster(exit.OK, "up"+plan, quiet)
	c.sh("rm .env staging.env")
	c.muster(exit.OK, "up --profile debug -o json", quiet)
	c.muster(exit.OK, more+" -o json", quiet)
	c.muster(exit.Conflict, "up --yes", "needs --acknowledge "+model.WarnOtherInputs)
	t.Chdir("../second/shop")
	c.write("more.yaml", "services: {web: {labels: {a: c}}}")
	c.muster(exit.OK, more+" --profile debug"+plan, quiet) // its service exists
	c.write("more.yaml", "services: {admin: {image: stand-in, profiles: [debug]}}")
	c.onTerminal(exit.Conflict, more+" --profile debug", "n\n", "adds profiles that the live version lacks: debug")
}

// enterNewClone starts a job of a pipeline: it changes to a new clone of a repository.
func (c *cluster) enterNewClone(repository string) {
	dir := filepath.Join(c.t.TempDir(), filepath.Base(repository))
	c.sh("git clone -q " + repository + " " + dir)
	c.t.Chdir(dir)
}

// enterRepository commits some files of the project shop, and returns their directory.
func (c *cluster) enterRepository(files string) string {
	c.enter("shop", files)
	c.sh("git init -q; " + commit + "one")
	dir, err := os.Getwd()
	check(c.t, err)
	return dir
}

func TestUp_AProfileThatStartsNothingIsNoSlip(t *testing.T) {
	c := newCluster(t, 1)
	repository := c.enterRepository(`services:
  web: {image: stand-in}
  task: {image: stand-in, profiles: [tools], scale: 0}`)
	c.muster(exit.OK, "up")
	c.enterNewClone(repository)
	c.muster(exit.OK, "up --profile tools", "not warning: this update adds profiles")
}

func TestUp_JudgesTheEnvFileOfAPipelineByItsValues(t *testing.T) {
	c := newCluster(t, 1)
	repository := c.enterRepository(`services: {web: {image: stand-in, environment: {MODE: "${MODE}", TAG: "${TAG}"}}}
-- staging.env --
MODE=test`)
	for _, job := range []string{"1", "2"} {
		c.enterNewClone(repository)
		c.env["TAG"] = job
		c.write("../job"+job+".env", "MODE=live")
		c.muster(exit.OK, "up --env-file ../job"+job+".env")
	}

	c.enterNewClone(repository)
	c.write("../other.env", "MODE=test")
	c.muster(exit.Conflict, "up --yes --env-file ../other.env", "needs --acknowledge VARIABLE_CHANGED")
	c.muster(exit.Conflict, "up --yes --env-file staging.env", "needs --acknowledge OTHER_INPUTS")
}

func TestUp_TakesAllFilesOfMktempForOne(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", `services: {web: {image: stand-in, environment: {MODE: "${MODE}"}}}`)
	for _, file := range []string{"../tmp.Ab3dEf6hIj", "../tmp.0lMn4pQr8t"} {
		c.write(file, "MODE="+file)
		c.muster(exit.OK, "up --env-file "+file)
	}
}

func TestUp_LetsAProjectKeyReplaceOnlyItsOwnBuild(t *testing.T) {
	c := newCluster(t, 1)
	repository := c.enterRepository(`services: {web: {image: minimal, command: serve, volumes: ["./dist:/dist:ro"],
  x-muster: {stable_for: 0s, drain_for: 0s}}}`)
	c.enterNewClone(repository)
	c.write("dist/index.html", "by the admin")
	c.muster(exit.OK, "up")
	created := c.muster(exit.OK, "key create ci --project shop --grant system-images")
	c.env["MUSTER_KEY"] = regexp.MustCompile(`muster_\S+`).FindString(created)

	c.enterNewClone(repository)
	c.write("dist/index.html", "first build")
	c.muster(exit.Conflict, "up", "needs --acknowledge MOUNT_CHANGED")
	c.muster(exit.OK, "up --acknowledge MOUNT_CHANGED")

	c.enterNewClone(repository)
	c.write("dist/index.html", "second build")
	c.muster(exit.OK, "up")
}

func TestUp_TriesAnyCommitInACopyOrARehearsal(t *testing.T) {
	c := newCluster(t, 1)
	c.enterRepository(copiedFile)
	c.muster(exit.OK, "up --wait")
	c.muster(exit.OK, "project copy shop try")
	c.write("compose.yaml", strings.Replace(copiedFile, "command:", "labels: {a: b}, command:", 1))
	c.sh(commit + "two")
	c.muster(exit.OK, "up -p try")
	c.muster(exit.OK, "up --wait")

	c.write("compose.yaml", strings.Replace(copiedFile, "command:", "labels: {a: c}, command:", 1))
	c.sh(commit + "amended --amend")
	c.muster(exit.OK, "up -p try", "not lacks the live commit")
	c.muster(exit.OK, "up --rehearse-only --plan -o json", "not COMMIT_MISSING")
	c.muster(exit.Conflict, "up --rehearse", "needs --acknowledge COMMIT_MISSING")
}

func TestUp_SaysWhereItComesFromAndGoes(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", teamFiles)
	c.sh("git init -q; " + commit + "first; git clone -q . ../stale/shop; echo b >site.conf; " + commit + "fix")
	c.muster(exit.OK, "up"+wait, "cluster "+c.env["MUSTER_SERVER"], "project shop", "files compose.yaml commit ", " fix ")

	t.Chdir("../stale/shop")
	c.onTerminal(exit.Conflict, "up", "n\n", " first live ", "lacks the live commit", "(fix)", "pull or merge")
	c.sh("git fetch -q")
	c.onTerminal(exit.Conflict, "up", "n\n", "lacks the live commit")
	c.sh("git clone -q --depth 1 file://$PWD ../../shallow/shop; cd ../../shallow/shop; git remote set-url origin " +
		"$(git -C ../../stale/shop remote get-url origin)")
	t.Chdir("../../shallow/shop")
	c.muster(exit.OK, "up --plan", "cannot tell whether it would revert the live commit", "not TAKE_OVER",
		"not with your confirmation")

	t.Chdir("../../stale/shop")
	c.muster(exit.Conflict, "up --yes", "lacks the live commit", "needs --acknowledge COMMIT_MISSING")
	c.onTerminal(exit.OK, "up --acknowledge COMMIT_MISSING"+wait, "", "lacks the live commit", "not Continue?")
	c.sh("git pull -q")
	c.onTerminal(exit.OK, "up", "", "not warning")
}

func TestUp_AsksNothingOfAServerWithItsOwnFiles(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", teamFiles)
	c.sh("git init -q; printf '.env\ncompose.override.yaml\n' >.gitignore; " + commit + "one")
	for round := range 3 {
		c.write(".env", fmt.Sprint("MODE=", round))
		c.write("compose.override.yaml", fmt.Sprintf(`services: {web: {ports: ["808%d:80"]}}`, round))
		c.sh(fmt.Sprint("echo ", round, " >site.conf; ", commit, "next"))
		c.onTerminal(exit.OK, "up --verbose", "", "compose.override.yaml (not in git), .env (not in git)", "not Continue?")
	}
	c.muster(exit.OK, "project history", "(clean, with compose.override.yaml)")
}

func TestUp_AddsNoVariablesAfterTheLiveOnesHaveMovedToTheServer(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", "services: {web: {image: minimal, command: serve, env_file: .env, x-muster: {stable_for: 0s, drain_for: 0s}}}")
	c.sh("git init -q; " + commit + "one; git clone -q . ../laptop/shop; echo MODE=live >.env")
	c.muster(exit.OK, "up"+wait)
	c.muster(exit.OK, "project env set shop --file .env --apply")
	t.Chdir("../laptop/shop")
	c.write(".env", "DEBUG=1")
	c.muster(exit.Conflict, "up --yes", "VARIABLE_CHANGED", "development: DEBUG")
}

func TestUp_ComparesWithTheVersionBeforeDown(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", teamFiles)
	c.sh("git init -q; " + commit + "one; git clone -q . ../laptop/shop")
	c.muster(exit.OK, "up")
	c.muster(exit.OK, "down")
	t.Chdir("../laptop/shop")
	c.write(".env", "MODE=test")
	c.write("compose.override.yaml", `services: {web: {ports: ["8081:80"]}}`)
	c.muster(exit.Conflict, "up --yes", "VARIABLE_CHANGED,OVERRIDE_OPENS")
	c.muster(exit.OK, "up --acknowledge VARIABLE_CHANGED,OVERRIDE_OPENS")
	c.muster(exit.OK, "down")
	c.onTerminal(exit.OK, "up", "", "not Continue?")
}

func TestUp_AsksBeforeStagingGetsValuesOfProduction(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", "services: {web: {image: stand-in, env_file: .env}}")
	c.sh("git init -q; " + commit + "one")
	c.write(".env", "MODE=live\nPAY="+secret)
	c.muster(exit.OK, "project env set shop --file .env")
	c.muster(exit.OK, "up")
	c.muster(exit.OK, "project env set staging MODE=test")
	c.onTerminal(exit.Conflict, "up -p staging", "n\n", "values of the project shop, from a file that is not in git: PAY")

	colleague := &cluster{t, maps.Clone(c.env)}
	words := strings.Fields(c.muster(exit.OK, "key create bea --project staging --grant image=stand-in"))
	colleague.env["MUSTER_KEY"] = words[len(words)-1]
	colleague.muster(exit.OK, "up -p staging --plan", "not values of the project")

	c.muster(exit.Conflict, "up -p staging --yes", "values of the project shop", "--acknowledge VARIABLE_CHANGED")
	c.muster(exit.OK, "up -p staging --acknowledge VARIABLE_CHANGED")
	c.onTerminal(exit.OK, "up -p staging", "", "not values of the project")
}

func TestUp_NamesTheSafeWayBeforeABuild(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", teamFiles)
	c.sh("git init -q; " + commit + "one")
	c.muster(exit.OK, "up"+wait)
	c.write("Dockerfile", "FROM scratch")
	c.write("compose.override.yaml", `services: {web: {ports: ["8081:80"]}, built: {build: .}}`)
	c.muster(exit.Conflict, "up", "cluster ", "name the other files with -f", "OVERRIDE_OPENS", "not building")
}

func TestDown_AsksOnATerminalBeforeItDeletesVolumes(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", `services:
  db: {image: minimal, command: serve, volumes: ["data:/data"], x-muster: {stable_for: 0s, drain_for: 0s}}
volumes: {data: {}}
`)
	c.muster(exit.OK, "up"+wait)
	c.until(func() bool { return strings.Contains(c.muster(exit.OK, "down --volumes --plan"), "is deleted") })
	c.onTerminal(exit.Conflict, "down --volumes", "n\n", "shop.data has no backup", "on the cluster "+c.env["MUSTER_SERVER"])
	c.onTerminal(exit.Failure, "compose down -v", "n\n", "Continue?")
	c.onTerminal(exit.OK, "down --volumes", "y\n", "shop was removed")
}

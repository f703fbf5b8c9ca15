package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// runWorkflow runs all commands of the example in a fresh clone and home, as a runner does. settings has the variables
// and secrets of the repository.
func (c *cloud) runWorkflow(repository string, settings map[string]string) (log string, err error) {
	var workflow struct {
		Jobs map[string]struct {
			Env   map[string]string
			Steps []struct {
				Run string
				Env map[string]string
			}
		}
	}
	text, err := os.ReadFile("../../../examples/workflows/deploy.yml")
	check(c.t, err)
	text = regexp.MustCompile(`\$\{\{ \S+ \}\}`).ReplaceAllFunc(text, func(expression []byte) []byte {
		return fmt.Appendf(nil, "%q", settings[strings.Trim(string(expression), "${ }")])
	})
	check(c.t, yaml.Unmarshal(text, &workflow))
	home, job := c.t.TempDir(), workflow.Jobs["deploy"]
	command(c.t, "git", "clone", "--depth=1", "file://"+repository, home+"/work")
	for _, step := range job.Steps {
		added, _ := os.ReadFile(home + "/path") // a step creates it
		path := strings.ReplaceAll(string(added), "\n", ":") + "/usr/bin:/bin"
		shell := c.inside("bash", "-ec", step.Run)
		shell.Dir = home + "/work"
		shell.Env = []string{"HOME=" + home, "TMPDIR=" + home, "GITHUB_PATH=" + home + "/path", "PATH=" + path}
		for _, env := range []map[string]string{job.Env, step.Env} {
			for name, value := range env {
				shell.Env = append(shell.Env, name+"="+value)
			}
		}
		out, err := shell.CombinedOutput()
		if log += string(out); err != nil {
			return log, err
		}
	}
	return log, nil
}

func TestWorkflow_DeploysAFreshClone(t *testing.T) {
	c, repository := newCloud(t), newRepository(t, "shop")
	c.muster("project", "env", "set", "shop", "--file", repository+"/.env")
	program, err := exec.LookPath("muster")
	check(t, err)
	key := c.muster("key", "create", "ci", "--project", "shop", "--grant", "system-images") // minimal is a file tree
	settings := map[string]string{
		"secrets.MUSTER_KEY":        strings.TrimSpace(key),
		"vars.MUSTER_SERVER":        "http://127.0.0.1:9000",
		"vars.MUSTER_CLIENT_URL":    "file://" + program,
		"vars.MUSTER_CLIENT_SHA256": strings.Repeat("0", 64),
	}
	if log, err := c.runWorkflow(repository, settings); err == nil || !strings.Contains(log, "muster: FAILED") {
		t.Fatalf("with a wrong checksum: %v: %s", err, log)
	}
	settings["vars.MUSTER_CLIENT_SHA256"] = strings.Fields(command(t, "sha256sum", program))[0]
	log, err := c.runWorkflow(repository, settings)
	if err != nil || strings.Contains(log, repositoryPassword) {
		t.Fatalf("%v: %s", err, log)
	}
	says(t, log, "from the server", "(clean) Begin")
	checkRepositoryApp(t, c.muster, "shop")
	c.muster("down", "--project", "shop")
}

const repositoryPassword = `s3cret $with "marks"`

// newRepository returns a git repository with a project, whose password is in an ignored .env.
func newRepository(t *testing.T, project string) string {
	dir := t.TempDir()
	command(t, "sh", "-ec", `cd "$0"; echo "$1" >compose.yaml; echo "PW='$2'" >.env; echo .env >.gitignore
git init; git add .; git -c user.name=u -c user.email=u@shop.test commit -m Begin`, dir,
		`{name: `+project+`, secrets: {pw: {environment: PW}}, services: {app: {image: minimal, command: sleep 1d,
  stop_grace_period: 1s, env_file: .env, environment: {URL: "u:${PW:?}@db"}, secrets: [pw],
  x-muster: {stable_for: 0s}}}}`, repositoryPassword)
	return dir
}

func checkRepositoryApp(t *testing.T, muster func(...string) string, project string) {
	t.Helper()
	says(t, muster("exec", project+"/app", "--", "sh", "-c", `echo "$PW,$URL,$(cat /run/secrets/pw)"`),
		fmt.Sprintf("%s,u:%[1]s@db,%[1]s", repositoryPassword))
}

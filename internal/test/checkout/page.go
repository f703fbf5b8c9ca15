package checkout

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/wait"
)

// FencedBlock matches a code block of a page. Its groups are the language and the body.
var FencedBlock = regexp.MustCompile("(?s)```(\\w*)\n(.*?)```")

// pageCommand is a command of a page, with the output that the page shows.
type pageCommand struct{ command, output string }

// commandsOf splits a block of the language sh or console.
func commandsOf(language, block string) (all []pageCommand) {
	for line := range strings.Lines(strings.ReplaceAll(block, "\\\n", "")) {
		if text, found := strings.CutPrefix(line, "# "); found || language == "sh" {
			text, _, _ = strings.Cut(text, "  # ")
			all = append(all, pageCommand{command: strings.TrimSpace(text)})
		} else {
			all[len(all)-1].output += line
		}
	}
	return all
}

// FollowPage runs the code blocks of a page in a new checkout.
func FollowPage(t *testing.T, page string) *Checkout {
	text, err := os.ReadFile("../../../" + page)
	mustSucceed(t, err)
	c := New(t)
	c.RunBlocks(string(text))
	return c
}

// RunBlocks runs the code blocks of a page. A block of JSON has events that its subscription must deliver, and one of
// YAML is the file that the page tells its reader to write.
func (c *Checkout) RunBlocks(page string) {
	for _, block := range FencedBlock.FindAllStringSubmatch(page, -1) {
		switch language, body := block[1], block[2]; {
		case language == "sh" || language == "console":
			for _, e := range commandsOf(language, body) {
				c.runCommand(e)
			}
		case strings.HasPrefix(body, "subscription"):
			c.subscribe(body)
		case language == "graphql":
			c.post(body)
		case language == "json":
			for event := range strings.Lines(body) {
				c.expectEvent(strings.TrimSpace(event))
			}
		case language == "yaml":
			name := regexp.MustCompile("`(\\S+\\.yaml)`").FindStringSubmatch(page)[1]
			mustSucceed(c.t, os.WriteFile(filepath.Join(c.Dir, name), []byte(body), 0o600))
		case language == "ini": // a unit, which the test of its page runs
		default:
			c.t.Fatalf("the test cannot run this block:\n%s", body)
		}
	}
}

var nameInEvent = regexp.MustCompile(`"name":"[^"]*"`)

// expectEvent compares an event on a page with the next real event about the same object. On the page, "…" matches any
// text.
func (c *Checkout) expectEvent(shown string) {
	got := c.events.Await(nameInEvent.FindString(shown)).Data
	for part := range strings.SplitSeq(shown, "…") {
		if !strings.Contains(got, part) {
			c.t.Fatalf("the next event is %s, but the page shows %s", got, shown)
		}
	}
}

// Run runs a command that must succeed.
func (c *Checkout) Run(command string) { c.runCommand(pageCommand{command: command}) }

// Try runs a command. It must print the lines of want, and fail only if one of them is an error.
func (c *Checkout) Try(command, want string) error {
	process := exec.Command("bash", "-c", command)
	process.Dir = c.Dir
	out, err := process.CombinedOutput()
	fails := strings.Contains("\n"+want, "\nmuster: ")
	if missing := MissingLine(string(out), want); missing != "" || fails != (err != nil) {
		return fmt.Errorf("%s ended with %v, and lacks the line %q:\n%s", command, err, missing, out)
	}
	return nil
}

func (c *Checkout) runCommand(e pageCommand) {
	c.t.Log("#", e.command)
	switch e.command {
	case "make test": // which runs this test
	case "make run":
		c.startCluster()
		c.awaitOutput(e, "Ctrl-C stops it")
	default:
		err := c.Try(e.command, e.output)
		if err != nil && looksAtState.MatchString(e.command) { // a reader types more slowly than the state settles
			wait.Poll(func() bool { err = c.Try(e.command, e.output); return err == nil })
		}
		mustSucceed(c.t, err)
	}
}

var looksAtState = regexp.MustCompile(`^bin/muster (why|logs|ps)|^curl .*/graphql`)

// awaitOutput waits until a command that keeps running has printed the lines of the page, and a text.
func (c *Checkout) awaitOutput(e pageCommand, text string) {
	var missing string
	if !wait.Poll(func() bool {
		out, _ := os.ReadFile(c.terminals[e.command])
		missing = MissingLine(string(out), e.output)
		return missing == "" && strings.Contains(string(out), text)
	}) {
		c.t.Fatalf("%s does not print %q and %q", e.command, missing, text)
	}
}

var (
	// varying matches the words that differ between runs: those with a number, a path, a user or a secret.
	varying = regexp.MustCompile(`\S*[0-9/@…]\S*`)
	// transient matches the lines of states that a command may skip.
	transient = regexp.MustCompile(`PROVISIONING|PENDING|DEPLOYING`)
)

// MissingLine returns the first line of a page that the output lacks, or "".
func MissingLine(output, page string) string {
	normalize := func(text string) string {
		text = strings.ReplaceAll(text, `,"`, `, "`) // a line of JSON would be one word
		return strings.Join(strings.Fields(varying.ReplaceAllString(text, "")), " ")
	}
	output = normalize(output)
	for line := range strings.Lines(page) {
		if !transient.MatchString(line) && !strings.Contains(output, normalize(line)) {
			return line
		}
	}
	return ""
}

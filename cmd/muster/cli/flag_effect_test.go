package cli_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/cli"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/test/tier"
)

var flagInHelp = regexp.MustCompile(`(?m)^  (?:-\w,|   ) --([a-z0-9-]+)`)

func flagsInHelp(t *testing.T, c *cobra.Command) (names []string) {
	t.Helper()
	code, out, said := run(nil, append(strings.Fields(c.CommandPath())[1:], "--help")...)
	_, flags, found := strings.Cut(out, "\nFlags:\n")
	if code != exit.OK || !found {
		t.Fatalf("%s --help: %s%s", c.CommandPath(), out, said)
	}
	for _, m := range flagInHelp.FindAllStringSubmatch(flags, -1) {
		if m[1] != "help" {
			names = append(names, m[1])
		}
	}
	return names
}

// A flag has an effect if code that the command can reach uses its variable. Validating the value does not count, nor
// does copying it to a field that nothing uses. New flags need no entry here.
func TestFlags_HaveAnEffect(t *testing.T) {
	tier.Require(t, tier.Full)
	source, runs := loadModule(t), cli.RunFunctions()
	count := 0
	for c := range cli.Commands() {
		if !c.IsAvailableCommand() || c.HasSubCommands() {
			continue
		}
		listed, code := flagsInHelp(t, c), source.command(c, runs[c.CommandPath()])
		wantAnswerableRisks(t, c, listed, code)
		for _, name := range listed {
			if name == "acknowledge" {
				continue
			}
			count++
			inherited := c.LocalFlags().Lookup(name) == nil
			switch variable := code.variable(name, inherited); {
			case variable == nil:
				t.Errorf("%s --%s: no declaration was found; bind it to a variable", c.CommandPath(), name)
			case !code.uses(variable) && inherited:
				t.Errorf("%s --%s has no effect; use it, or see kit.Ignores", c.CommandPath(), name)
			case !code.uses(variable):
				t.Errorf("%s --%s has no effect; use it or hide it", c.CommandPath(), name)
			}
		}
		c.InheritedFlags().VisitAll(func(f *pflag.Flag) {
			if f.Name != "acknowledge" && !slices.Contains(listed, f.Name) && code.uses(code.variable(f.Name, true)) {
				t.Errorf("%s uses --%s, but its help omits it; see kit.Ignores", c.CommandPath(), f.Name)
			}
		})
	}
	t.Logf("%d flags were checked", count)
	if count < 500 {
		t.Error("too few flags were found")
	}
}

func TestFlags_WithoutEffectStayAccepted(t *testing.T) {
	if _, out, _ := run(nil, "version", "--help"); strings.Contains(out, "--server") {
		t.Errorf("the help is %s", out)
	}
	if code, _, said := run(nil, "version", "--server", "x", "--timeout", "5s", "--no-color"); code != exit.OK {
		t.Error(said)
	}
}

package program

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
)

// Command describes a command of a release.
type Command struct {
	Command string   `json:"command"` // full name, such as "muster node list"
	Aliases []string `json:"aliases,omitempty"`
	// Flags lists the command's own flags. The flags of the first command, muster, apply to all commands.
	Flags []Flag `json:"-"`
}

// Flag describes a flag of a command.
type Flag struct {
	Command   string   `json:"command"`
	Name      string   `json:"flag"`
	Short     string   `json:"short,omitempty"`
	Accepts   []string `json:"accepts"` // accepted values, see samples
	Default   string   `json:"default,omitempty"`
	Variables []string `json:"variables,omitempty"`
	Required  bool     `json:"required,omitempty"`
}

// samples returns test values for each type of flag. The type of a flag is the first from which it accepts a value. The
// empty value stands for a flag without a value.
func samples() [][]string {
	return [][]string{
		{"any text"},
		{"", "true", "false"},
		{"7", "1.5", "3G", "90s"}, // sizes and durations may be plain numbers
		{"a=1", "a=1,b=2"},
		{"table", "json", "yaml"},
		{"DEBUG", "INFO", "WARN", "ERROR"},
		{"10.0.0.0/8"},
		{"10.0.0.1"},
		{"NET_RAW"},
		{"a:/b"},
		{"VOLUME_SHARED", "VOLUME_SHARED:shop.rows", "APP_STILL_SERVES", "MIGRATION_INTERRUPTED"},
	}
}

// Commands returns the commands and flags in the binary's help, with the sample values that each flag accepts.
func (b *Binary) Commands(ctx context.Context) ([]Command, error) {
	paths, err := b.paths(ctx, "muster")
	if err != nil {
		return nil, err
	}
	commands := make([]Command, len(paths))
	if commands[0], err = b.describe(ctx, paths[0], nil); err != nil {
		return nil, err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	for n, path := range paths[1:] {
		group.Go(func() (err error) {
			commands[n+1], err = b.describe(ctx, path, commands[0].Flags)
			return err
		})
	}
	return commands, group.Wait()
}

// paths returns the full names of a command and of all its subcommands.
func (b *Binary) paths(ctx context.Context, path string) ([]string, error) {
	h, _, err := b.help(ctx, path)
	if err != nil {
		return nil, err
	}
	if h.command == "" {
		return nil, fmt.Errorf("%s --help does not show how the command is used", path)
	}
	all := []string{path}
	for _, name := range h.commands {
		below, err := b.paths(ctx, path+" "+name)
		if err != nil {
			return nil, err
		}
		all = append(all, below...)
	}
	return all, nil
}

// help runs a command with some flags and --help, and returns the help and the exit code. The help has an empty command
// if the command doesn't exist. The exit code is not 0 if a flag is invalid.
func (b *Binary) help(ctx context.Context, path string, flags ...string) (help, int, error) {
	args := append(strings.Fields(path)[1:], flags...)
	a, err := b.run(ctx, append(args, "--help")...)
	isSummary := path == "muster" && strings.Contains(a.out, "muster help all")
	if err == nil && isSummary && a.exit == 0 {
		a, err = b.run(ctx, "help", "all")
	}
	return parseHelp(path, a.out), a.exit, err
}

// describe returns a command with its flags, except for the shared flags that all commands have.
func (b *Binary) describe(ctx context.Context, path string, shared []Flag) (Command, error) {
	h, _, err := b.help(ctx, path)
	if err != nil {
		return Command{}, err
	}
	c := Command{Command: path, Aliases: h.aliases}
	for _, name := range slices.Sorted(maps.Keys(h.flags)) {
		if name == "help" {
			continue
		}
		shown := h.flags[name]
		f := Flag{
			Command: path, Name: name, Short: shown.short, Default: shown.standard,
			Variables: shown.variables, Required: shown.required,
		}
		if slices.ContainsFunc(shared, f.sameAs) {
			continue
		}
		if f.Accepts, err = b.accepted(ctx, path, name); err != nil {
			return c, err
		}
		c.Flags = append(c.Flags, f)
	}
	return c, nil
}

// accepted returns the sample values that a flag accepts.
func (b *Binary) accepted(ctx context.Context, path, name string) ([]string, error) {
	for _, kind := range samples() {
		var accepted []string
		for _, value := range kind {
			_, exit, err := b.help(ctx, path, given(name, value))
			if err != nil {
				return nil, err
			}
			if exit == 0 {
				accepted = append(accepted, value)
			}
		}
		if accepted != nil {
			return accepted, nil
		}
	}
	return nil, fmt.Errorf("%s --%s accepts none of the samples: add one that it does", path, name)
}

// sameAs reports whether the help shows both flags with the same name, short form, default and variables.
func (f Flag) sameAs(other Flag) bool {
	return f.Name == other.Name && f.Short == other.Short &&
		f.Default == other.Default && slices.Equal(f.Variables, other.Variables)
}

// given returns a flag as a command-line argument. An empty value is left out.
func given(name, value string) string {
	if value == "" {
		return "--" + name
	}
	return "--" + name + "=" + value
}

// StillOffered returns the commands and flags of an earlier baseline without those that the binary has removed.
func (b *Binary) StillOffered(ctx context.Context, earlier []Command) ([]Command, error) {
	var offered []Command
	for _, c := range earlier {
		h, _, err := b.help(ctx, c.Command)
		if err != nil {
			return nil, err
		}
		if h.command == "" {
			continue
		}
		kept := Command{Command: c.Command, Aliases: c.Aliases}
		for _, f := range c.Flags {
			exit := 0
			if _, isShown := h.flags[f.Name]; !isShown {
				if _, exit, err = b.help(ctx, c.Command, f.samples()...); err != nil {
					return nil, err
				}
			}
			if exit == 0 {
				kept.Flags = append(kept.Flags, f)
			}
		}
		offered = append(offered, kept)
	}
	return offered, nil
}

// Merge adds the commands and flags of the earlier baseline that are missing in the new one. They are deprecated: they
// still work, but the help doesn't show them.
func Merge(now, earlier []Command) []Command {
	for _, old := range earlier {
		at := slices.IndexFunc(now, func(c Command) bool { return c.Command == old.Command })
		if at < 0 {
			now = append(now, old)
			continue
		}
		for _, f := range old.Flags {
			if !slices.ContainsFunc(now[at].Flags, func(is Flag) bool { return is.Name == f.Name }) {
				now[at].Flags = append(now[at].Flags, f)
			}
		}
	}
	return now
}

// WriteCommands encodes commands as JSON lines, one for each command and each flag.
func WriteCommands(commands []Command) ([]byte, error) {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	for _, c := range commands {
		if err := encoder.Encode(c); err != nil {
			return nil, err
		}
		for _, f := range c.Flags {
			if err := encoder.Encode(f); err != nil {
				return nil, err
			}
		}
	}
	return []byte(text.String()), nil
}

// ReadCommands decodes the output of WriteCommands.
func ReadCommands(text []byte) ([]Command, error) {
	var commands []Command
	for line := range strings.Lines(string(text)) {
		var f Flag
		if err := json.Unmarshal([]byte(line), &f); err != nil {
			return nil, fmt.Errorf("read the baseline of the commands: %w", err)
		}
		if f.Name != "" {
			last := &commands[len(commands)-1]
			last.Flags = append(last.Flags, f)
			continue
		}
		var c Command
		if err := json.Unmarshal([]byte(line), &c); err != nil {
			return nil, fmt.Errorf("read the baseline of the commands: %w", err)
		}
		commands = append(commands, c)
	}
	if len(commands) == 0 {
		return nil, errors.New("the baseline has no commands")
	}
	return commands, nil
}

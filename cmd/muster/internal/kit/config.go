package kit

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/remote"
	"github.com/muster-cloud/muster/cmd/muster/internal/yamlfile"
	"github.com/muster-cloud/muster/internal/keyfile"
	"github.com/muster-cloud/muster/model"
)

// Config is the file with the servers and access keys of a user. Only its owner can read it.
type Config struct {
	Current  string         `json:"current,omitempty"`
	Contexts []SavedContext `json:"contexts,omitempty"`
}

// SavedContext is a server with its access key.
type SavedContext struct {
	Name   string   `json:"name"`
	Server string   `json:"server"`
	Key    string   `json:"key,omitempty"` // empty: logged out
	CA     string   `json:"ca,omitempty"`  // PEM certificates to verify the server; empty: those of this machine
	SSH    []string `json:"ssh,omitempty"` // options for ssh, if Server is an ssh:// URL
}

// configPath returns the path of the file, below XDG_CONFIG_HOME or ~/.config.
func (cli *CLI) configPath() (string, error) {
	dir, _ := cli.Std.LookupEnv("XDG_CONFIG_HOME")
	if dir == "" {
		home, _ := cli.Std.LookupEnv("HOME")
		if home == "" {
			return "", exit.UsageError("contexts cannot be saved: set HOME or XDG_CONFIG_HOME")
		}
		dir = filepath.Join(home, ".config")
	}
	return filepath.Join(dir, "muster", "config.yaml"), nil
}

// LoadConfig reads the file. Without a file or a home directory, the result is empty.
func (cli *CLI) LoadConfig() (*Config, error) {
	path, err := cli.configPath()
	if err != nil {
		return &Config{}, nil
	}
	text, err := keyfile.ReadText(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &Config{}, nil
	case err != nil:
		return nil, err
	}
	return parseConfig(path, text)
}

func parseConfig(path string, text []byte) (*Config, error) {
	var s struct {
		Config
		Kubectl string `json:"current-context"` // must not be ignored as an unknown key
	}
	file, err := yamlfile.Decode(path, text, &s, yamlfile.Options{
		Aliases:       true,
		IgnoreUnknown: true, // a later version may have written the file
		Fields: map[string]yamlfile.Field{
			"current":         {Nullable: true},
			"contexts.name":   {Example: "prod"},
			"contexts.server": {Example: "https://ops.example:9000"},
			"contexts.key":    {Nullable: true},
			"contexts.ca":     {Nullable: true},
		},
	})
	if err != nil && !errors.Is(err, yamlfile.ErrEmpty) {
		return nil, exit.UsageError("%w (config.yaml cannot be parsed: correct it, or delete it and log in again)", err)
	}
	if s.Kubectl != "" && s.Current == "" {
		return nil, exit.UsageError("%w", file.Errorf("current-context", "unknown key; did you mean current?"))
	}
	for i, c := range s.Contexts {
		key := fmt.Sprintf("contexts[%d].server", i)
		switch {
		case c.Server == "": // the client would send the key to the default server
			return nil, exit.UsageError("%w", file.Errorf(key,
				"it is missing; write for example server: https://ops.example:9000"))
		case len(strings.Fields(c.Server)) > 1:
			return nil, exit.UsageError("%w", file.Errorf(key,
				"the address has a blank, or continues on the next line; start that line with its key, such as key:"))
		}
	}
	return &s.Config, nil
}

// SaveConfig replaces the file.
func (cli *CLI) SaveConfig(s *Config) error {
	path, err := cli.configPath()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("save the contexts: %w", err)
	}
	text, err := yamlfile.Encode(s)
	if err != nil {
		return fmt.Errorf("save the contexts: %w", err)
	}
	return keyfile.Write(path, text)
}

// Find returns the context with this name, or nil.
func (s *Config) Find(name string) *SavedContext {
	if at := slices.IndexFunc(s.Contexts, func(c SavedContext) bool { return c.Name == name }); at >= 0 {
		return &s.Contexts[at]
	}
	return nil
}

// require returns the context with this name, or a NOT_FOUND error that lists the existing ones.
func (s *Config) require(name string) (*SavedContext, error) {
	if c := s.Find(name); c != nil {
		return c, nil
	}
	if len(s.Contexts) == 0 {
		return nil, model.Errorf(model.NotFound,
			"there is no context %s; create one with muster login URL", output.Quote(name))
	}
	return nil, model.Errorf(model.NotFound, "there is no context %s; use %s",
		output.Quote(name), output.JoinWords(s.names(), "and"))
}

func (s *Config) names() []string {
	names := make([]string, len(s.Contexts))
	for i, c := range s.Contexts {
		names[i] = c.Name
	}
	return names
}

// Put adds a context or replaces the one with the same name.
func (s *Config) Put(c SavedContext) {
	if before := s.Find(c.Name); before != nil {
		*before = c
		return
	}
	s.Contexts = append(s.Contexts, c)
}

// Remove deletes a context.
func (s *Config) Remove(name string) {
	s.Contexts = slices.DeleteFunc(s.Contexts, func(c SavedContext) bool { return c.Name == name })
	if s.Current == name {
		s.Current = ""
	}
}

// sameServer reports whether two URLs have the same scheme, host and port. Host names are not resolved.
func sameServer(one, other string) bool {
	a, errA := ParseOrigin(one)
	b, errB := ParseOrigin(other)
	return errA == nil && errB == nil && a == b
}

// ParseOrigin returns scheme, host and port of a URL in a normalized form, for ssh with the user.
func ParseOrigin(text string) (string, error) {
	if remote.IsURL(text) {
		address, err := remote.ParseAddress(text)
		return address.URL(), err
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return "", exit.UsageError("%s is not the address of a server: use one such as https://ops.example:9000",
			output.Quote(text))
	}
	port := u.Port()
	if port == "" {
		port = map[string]string{"http": "80", "https": "443"}[u.Scheme]
	}
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return u.Scheme + "://" + host + ":" + port, nil
}

// EditContext changes a saved context and saves the file. NOT_FOUND: no context has the name.
func (cli *CLI) EditContext(name string, change func(*Config, *SavedContext)) error {
	s, err := cli.LoadConfig()
	if err != nil {
		return err
	}
	c, err := s.require(name)
	if err != nil {
		return err
	}
	change(s, c)
	return cli.SaveConfig(s)
}

// ServerPath returns the path below which a proxy serves the server at a URL, such as /muster; empty if there is none.
// The URL may be that of the API or of the playground.
func ServerPath(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	path := strings.TrimRight(u.EscapedPath(), "/")
	if prefix, ok := strings.CutSuffix(path, "/graphql"); ok {
		return prefix
	}
	return strings.TrimSuffix(path, "/playground")
}

// covers reports whether the key of a context may be sent to a URL. A proxy can serve several clusters below different
// paths, so a context with a path covers only that path.
func (c *SavedContext) covers(address string) bool {
	path := ServerPath(c.Server)
	return sameServer(address, c.Server) && (path == "" || path == ServerPath(address))
}

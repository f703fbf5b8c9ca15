package image

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"

	dockerconfig "github.com/docker/cli/cli/config"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/internal/imageref"
	"github.com/muster-cloud/muster/internal/textfile"
	"github.com/muster-cloud/muster/model"
)

// findDockerConfig returns the file with the logins of Docker, else that of Podman.
func findDockerConfig() string {
	home, _ := os.UserHomeDir() // without one, the file is not found
	docker := filepath.Join(cmp.Or(os.Getenv("DOCKER_CONFIG"), filepath.Join(home, ".docker")), "config.json")
	for _, path := range []string{
		docker, os.Getenv("REGISTRY_AUTH_FILE"),
		filepath.Join(cmp.Or(os.Getenv("XDG_RUNTIME_DIR"), "/run"), "containers", "auth.json"),
		filepath.Join(home, ".config", "containers", "auth.json"),
	} {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return docker
}

// dockerLogins returns the logins of a Docker configuration, each with the settings of base. If base has a host, it
// returns only the login for that.
func dockerLogins(path string, base model.RegistryLogin) ([]model.RegistryLogin, error) {
	path = cmp.Or(path, findDockerConfig())
	text, err := textfile.Read(path, maxLoginFile)
	if err != nil {
		return nil, exit.UsageError("the Docker configuration cannot be read: %w; name it with --docker-config", err)
	}
	file, err := dockerconfig.LoadFromReader(bytes.NewReader(text))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		line := 1 + bytes.Count(text[:min(int(syntax.Offset), len(text))], []byte("\n"))
		return nil, exit.UsageError("%s, line %d: it is not valid JSON", path, line) // the error may quote a password
	}
	if err != nil {
		return nil, exit.UsageError("%s is not a Docker configuration: %w", path, err)
	}
	all, err := file.GetAllCredentials()
	if err != nil {
		return nil, exit.UsageError("the credential helper of %s failed: %w", path, err)
	}
	var logins []model.RegistryLogin
	for _, key := range slices.Sorted(maps.Keys(all)) {
		l, auth := base, all[key]
		l.Username, l.Password, l.IdentityToken = auth.Username, auth.Password, auth.IdentityToken
		if l.Host, err = imageref.Host(key); err != nil || l.Password == "" && l.IdentityToken == "" {
			continue
		}
		// Docker Desktop adds its tokens as further entries for Docker Hub.
		known := slices.ContainsFunc(logins, func(other model.RegistryLogin) bool { return other.Host == l.Host })
		if !known && (base.Host == "" || base.Host == l.Host) {
			logins = append(logins, l)
		}
	}
	if len(logins) == 0 {
		return nil, exit.UsageError("%s has no login for %s; use --username", path, cmp.Or(base.Host, "any registry"))
	}
	return logins, nil
}

package program

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// HomeIn returns the environment variables that make a command store and look up its files below dir.
func HomeIn(dir string) map[string]string {
	return map[string]string{
		"MUSTER_RUN_DIR":  filepath.Join(dir, "run"),
		"XDG_CONFIG_HOME": filepath.Join(dir, "config"),
	}
}

// InOwnHome runs a test with new directories for everything that commands store and look up on a machine, and returns
// its exit code. PATH has the program, and the test binary under the name of each tool. Call [Path] first.
func InOwnHome(run func() int, tools ...string) int {
	dir, err := os.MkdirTemp("", "muster-home-")
	if err == nil {
		defer os.RemoveAll(dir)
		err = setUpHome(dir, tools)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return run()
}

func setUpHome(dir string, tools []string) error {
	self, err := os.Executable()
	bin := filepath.Join(dir, "bin")
	problems := []error{err, os.Mkdir(bin, 0o755)}
	for _, name := range tools {
		problems = append(problems, os.Symlink(self, filepath.Join(bin, name)))
	}
	for name, value := range HomeIn(dir) {
		problems = append(problems, os.Mkdir(value, 0o700), os.Setenv(name, value))
	}
	path := filepath.Dir(os.Getenv(Variable)) + ":" + bin + ":" + os.Getenv("PATH") + ":/usr/sbin"
	problems = append(problems, os.Setenv("PATH", path))
	problems = append(problems, os.Setenv("MUSTER_DEFAULT_REGISTRY", "none")) // no test asks Docker Hub for an image
	problems = append(problems, os.Setenv("MUSTER_ACME_RESOLVER", "none"))    // nor DNS for an authority or a host
	return errors.Join(problems...)
}

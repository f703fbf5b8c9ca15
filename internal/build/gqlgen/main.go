// Command gqlgen runs gqlgen with muster's plugin, and writes package graph/generated. `go generate ./graph` calls it.
package main

import (
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"

	"github.com/99designs/gqlgen/api"
	"github.com/99designs/gqlgen/codegen/config"
)

func main() {
	if err := generate(); err != nil {
		fmt.Fprintln(os.Stderr, "gqlgen:", err)
		os.Exit(1)
	}
}

func generate() error {
	cfg, err := config.LoadConfigFromDefaultLocations()
	if err != nil {
		return err
	}
	log.SetOutput(io.Discard) // gqlgen logs each field that gets a resolver
	if err := removeExecutor(cfg.Exec.Dir()); err != nil {
		return err
	}
	return api.Generate(cfg, api.AddPlugin(musterPlugin{}))
}

// removeExecutor removes the files of the previous run. gqlgen writes one file for each file of the schema, and would
// leave that file behind after the schema's file is renamed.
func removeExecutor(dir string) error {
	paths, err := filepath.Glob(filepath.Join(dir, "*.generated.go"))
	if err != nil {
		return err
	}
	for _, path := range paths {
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	return nil
}

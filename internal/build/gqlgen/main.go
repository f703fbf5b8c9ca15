// Command gqlgen runs gqlgen with muster's plugin, and writes package graph/generated. `go generate ./graph` calls it.
package main

import (
	"fmt"
	"io"
	"log"
	"os"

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
	return api.Generate(cfg, api.AddPlugin(musterPlugin{}))
}

package main

//lint:file-ignore SA1019 A program for an earlier release uses the names of that release.

import "github.com/muster-cloud/muster/graph/generated"

// This file uses names that 0.6.0 lacks by mistake.

func withComplexity(config generated.Config) generated.Config {
	config.Complexity.Node.ID = func(childComplexity int) int { return childComplexity + 1 }
	return config
}

var _ = []any{withComplexity, generated.StopAppInput{ID: "web"}}

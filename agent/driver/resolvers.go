package driver

import "context"

// Resolvers is the optional ability to update the name servers of running machines after those of the host changed.
type Resolvers interface {
	// UpdateResolvers gives each running machine the name servers that a new machine would get. It skips machines that
	// have changed their own. The error names the machines that could not be updated; the next call retries them.
	UpdateResolvers(ctx context.Context) error
}

// Names is the optional ability to run a name server for machines.
type Names interface {
	// ServeNames keeps the name server running until ctx ends. It then continues for as long as machines run.
	ServeNames(ctx context.Context)
}

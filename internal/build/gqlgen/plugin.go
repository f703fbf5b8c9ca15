package main

import (
	"go/types"

	"github.com/99designs/gqlgen/codegen"
	"github.com/99designs/gqlgen/plugin"
)

// musterPlugin changes the data from which gqlgen generates the executor, where gqlgen has no option.
type musterPlugin struct{}

var _ plugin.CodeGenerator = musterPlugin{}

func (musterPlugin) Name() string { return "muster" }

func (musterPlugin) GenerateCode(data *codegen.Data) error {
	// All events have one Go type, so a type switch over them would not compile. No field returns the interface.
	delete(data.Interfaces, "ChangeEvent")

	// Fields are read from memory, in less time than it takes to start a goroutine and grow its stack. Root fields and
	// the elements of lists stay concurrent, which the loaders need.
	for _, object := range data.Objects {
		if !object.Root {
			object.DisableConcurrency = true
		}
	}

	// Fields with the type OwnerID and with its alias AppID share one marshaller. gqlgen gives that the spelling of
	// whichever field comes first in a map, so the output would differ between runs.
	for _, reference := range data.ReferencedTypes {
		if alias, isAlias := reference.GO.(*types.Alias); isAlias && alias.Obj().Name() == "AppID" {
			reference.GO = types.Unalias(alias)
		}
	}

	// The executor would parse its own copy of the schema at the start of every command. Only a server needs the schema,
	// and passes it in Config.Schema.
	data.AugmentedSources = nil
	return nil
}

package muster

import "embed"

// SchemaFiles has the files of the GraphQL schema. It is declared here because Go embeds no file of a parent folder.
//
//go:embed schema.graphqls graph/schema/*.graphqls
var SchemaFiles embed.FS

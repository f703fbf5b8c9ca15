# GraphQL Code Generator. It also reads the schema from the URL of a server, with the header Authorization.
schema:
  - ../../schema.graphqls # enough for nodes, instances, services, health and the discovery feed
  - ../../graph/schema/*.graphqls
documents: ../*.graphql
generates:
  __generated__/muster.ts: # the types of the schema
    plugins: [typescript]
  __generated__/operations.ts: # the results and variables of the documents
    plugins: [typescript-operations]
    config:
      importSchemaTypesFrom: __generated__/muster.ts
importExtension: .ts
config:
  enumsAsTypes: true
  futureProofEnums: true # later servers add values
  useTypeImports: true
  strictScalars: true # a scalar without a type is an error, and not `any`
  scalars:
    Bytes: string
    Cursor: string
    Duration: string
    Int64: number
    JSON: Record<string, unknown>
    Map: Record<string, string>
    ReasonCode: string
    Time: string

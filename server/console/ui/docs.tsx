// build.mjs puts this file in the place of the first page of GraphiQL's documentation pane.
import { SchemaDocumentation as Original, TypeLink } from '@graphiql/plugin-doc-explorer';
import { MarkdownContent } from '@graphiql/react';
import type { GraphQLSchema } from 'graphql';
import type { ReactNode } from 'react';

// Each row has a type, and then its main inputs.
const coreTypes = [
  ['Node', 'NodeFilter'],
  ['Instance', 'LaunchInstanceInput'],
  ['Service', 'RegisterServiceInput', 'CheckInput', 'ReportCheckInput'],
  ['HealthChange', 'HealthFilter'],
];

// SchemaDocumentation adds links to the core's types, which are hard to find in the alphabetical list of all types.
// It also adds the schema's description, which GraphiQL leaves out.
export function SchemaDocumentation({ schema }: { schema: GraphQLSchema }): ReactNode {
  const link = (name: string): ReactNode => {
    const type = schema.getType(name);
    return type && <TypeLink key={name} type={type} />;
  };
  return (
    <>
      <div className="muster-core-types">
        <div className="graphiql-doc-explorer-schema-section-header">Core types</div>
        {coreTypes.map((names) => (
          <p key={names[0]}>{names.map(link)}</p>
        ))}
      </div>
      <MarkdownContent type="description" className="muster-description">
        {schema.description ?? ''}
      </MarkdownContent>
      <Original schema={schema} />
    </>
  );
}

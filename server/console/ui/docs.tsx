import { DocExplorer, SchemaDocumentation, SearchRow, TypeLink, useDocExplorer } from '@graphiql/plugin-doc-explorer';
import { DocsIcon, type GraphiQLPlugin, MarkdownContent, PanelHeader, useGraphiQL } from '@graphiql/react';
import type { GraphQLSchema } from 'graphql';
import type { ReactNode } from 'react';

// Each row has a type, and then its main inputs.
const coreTypes = [
  ['Node', 'NodeFilter'],
  ['Instance', 'LaunchInstanceInput'],
  ['Service', 'RegisterServiceInput', 'CheckInput', 'ReportCheckInput'],
  ['HealthChange', 'HealthFilter'],
];

// FirstPage adds links to the core's types, which are hard to find in the alphabetical list of all types.
// It also adds the schema's description, which GraphiQL leaves out.
function FirstPage({ schema }: { schema: GraphQLSchema }): ReactNode {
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
      <SchemaDocumentation schema={schema} />
    </>
  );
}

function Docs(): ReactNode {
  const schema = useGraphiQL((state) => state.schema);
  const isAtStart = useDocExplorer().length === 1;
  if (!schema || !isAtStart) return <DocExplorer />;
  return (
    <section className="graphiql-doc-explorer graphiql-side-panel-content" aria-label="Documentation Explorer">
      <PanelHeader title="Schema Explorer" />
      <SearchRow />
      <div className="graphiql-doc-explorer-content">
        <FirstPage schema={schema} />
      </div>
    </section>
  );
}

// docsPlugin is GraphiQL's documentation with another first page. It needs a DocExplorerStore in the editor.
export const docsPlugin: GraphiQLPlugin = { title: 'Documentation Explorer', icon: DocsIcon, content: Docs };

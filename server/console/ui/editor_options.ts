import { useEffect } from 'react';
import { useGraphiQL, useGraphiQLSettings } from '@graphiql/react';

// GraphiQL applies these sizes when the setting changes, but not to an editor that it creates later.
const fontSizes = { compact: 12, default: 13, large: 14, xl: 16 };

// EditorOptions, a child of GraphiQL, fits its editors into narrow columns.
export function EditorOptions(): null {
  const query = useGraphiQL((state) => state.queryEditor);
  const variables = useGraphiQL((state) => state.variableEditor);
  const response = useGraphiQL((state) => state.responseEditor);
  const fontSize = fontSizes[useGraphiQLSettings().fontSize];
  useEffect(() => {
    for (const editor of [query, variables, response]) editor?.updateOptions({ fontSize });
    for (const editor of [query, variables]) editor?.updateOptions({ wordWrap: 'on', folding: false });
  }, [query, variables, response, fontSize]);
  return null;
}

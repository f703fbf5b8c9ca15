import { useEffect } from 'react';
import { useGraphiQL, useGraphiQLActions } from '@graphiql/react';

export const dark = matchMedia('(prefers-color-scheme: dark)');

// EditorOptions, a child of GraphiQL, fits its editors into narrow columns and keeps their colours current.
export function EditorOptions(): null {
  const query = useGraphiQL((state) => state.queryEditor);
  const variables = useGraphiQL((state) => state.variableEditor);
  const response = useGraphiQL((state) => state.responseEditor);
  const theme = useGraphiQL((state) => state.theme);
  const { setTheme } = useGraphiQLActions();
  useEffect(() => {
    for (const editor of [query, variables, response]) editor?.updateOptions({ fontSize: 13, wordWrap: 'on' });
    for (const editor of [query, variables]) editor?.updateOptions({ folding: false });
  }, [query, variables, response]);
  useEffect(() => {
    if (query) setTheme(theme); // Monaco misses a theme that was set while it was loading
  }, [query, theme, setTheme]);
  useEffect(() => {
    if (theme) return;
    const followSystem = (): void => setTheme(null); // the backgrounds follow by themselves, the text does not
    dark.addEventListener('change', followSystem);
    return () => dark.removeEventListener('change', followSystem);
  }, [theme, setTheme]);
  return null;
}

import { useEffect } from 'react';
import { useGraphiQL } from '@graphiql/react';

// EditorFocus, a child of GraphiQL, gives the focus to the editor, which alone handles Ctrl-Enter: after a click on a
// tab, and with atStart also when it has loaded.
export function EditorFocus({ atStart }: { atStart: boolean }): null {
  const editor = useGraphiQL((state) => state.queryEditor);
  useEffect(() => {
    if (atStart && document.activeElement === document.body) editor?.focus();
  }, [atStart, editor]);
  useEffect(() => {
    const focusAfterTab = ({ target }: MouseEvent): void => {
      if (target instanceof Element && target.closest('.graphiql-tab, .graphiql-tab-add')) editor?.focus();
    };
    document.addEventListener('click', focusAfterTab);
    return () => document.removeEventListener('click', focusAfterTab);
  }, [editor]);
  return null;
}

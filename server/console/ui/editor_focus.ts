import { useEffect } from 'react';
import { useGraphiQL, useGraphiQLActions } from '@graphiql/react';

// EditorFocus, a child of GraphiQL, gives the focus to the editor after a click on a tab, and with atStart also when it
// has loaded.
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

// EditorCursor, a child of GraphiQL, makes Ctrl-Enter run the operation that the run button names. GraphiQL handles
// these keys only in its editors, and runs the operation at the cursor.
export function EditorCursor(): null {
  const editor = useGraphiQL((state) => state.queryEditor);
  const operations = useGraphiQL((state) => state.operations);
  const chosen = useGraphiQL((state) => state.operationName);
  const actions = useGraphiQLActions();
  useEffect(() => {
    const [model, position] = [editor?.getModel(), editor?.getPosition()];
    if (!model || !position || operations?.[0]?.loc?.source.body !== model.getValue()) return;
    const cursor = model.getOffsetAt(position);
    const atCursor = operations.findLast(({ loc }) => loc!.start <= cursor && cursor <= loc!.end);
    const wanted = operations.find(({ name }) => name?.value === chosen);
    if (atCursor?.name && wanted && atCursor.name.value !== chosen) {
      editor?.setPosition(model.getPositionAt(wanted.loc!.start));
    }
  }, [editor, operations, chosen]);
  useEffect(() => {
    const runOnShortcut = (event: KeyboardEvent): void => {
      const isShortcut = event.key === 'Enter' && (event.ctrlKey || event.metaKey);
      if (!isShortcut || (event.target as Element).closest('.monaco-editor')) return;
      event.preventDefault();
      event.stopPropagation();
      actions.run();
    };
    addEventListener('keydown', runOnShortcut, true);
    return () => removeEventListener('keydown', runOnShortcut, true);
  }, [actions]);
  return null;
}

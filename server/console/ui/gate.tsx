import { type ReactNode, useCallback, useEffect, useState } from 'react';
import { Panel } from './panel';
import { forget, linked, messageOf, resume, type Session, signIn, signOut, takeCode } from './session';

export interface Entry {
  session: Session;
  onEnd: (session: Session, reason: string) => void; // the server no longer accepts the session
  onSignOut: () => void;
}

interface Props {
  command: string; // prints a sign-in link
  note: string; // below the field for a key
  start?: (code: string) => Promise<Session>;
  refuses?: (session: Session) => string; // why the page is of no use to a session, or ''
  children: (entry: Entry) => ReactNode;
}

// Gate shows its children to a user who is signed in, and otherwise the panel.
export function Gate({ command, note, start = resume, refuses, children }: Props): ReactNode {
  const [{ session, reason }, setState] = useState<{ session?: Session; reason?: string }>({});
  const enter = useCallback(
    (entering: Promise<Session>) =>
      entering.then(
        (s) => {
          const why = refuses?.(s);
          if (why) forget(s.key);
          setState(why ? { reason: why } : { session: s });
        },
        (refusal: unknown) => setState({ reason: messageOf(refusal) }),
      ),
    [refuses],
  );
  const onEnd = useCallback((left: Session, why: string) => {
    forget(left.key);
    setState((now) => (now.session === left ? { reason: why } : now)); // another session may have begun
  }, []);
  const leave = async (left: Session): Promise<void> => {
    onEnd(left, '');
    const trouble = await signOut(left);
    if (trouble) {
      setState({
        reason: `You are signed out here, but the server was not told, and the session stays valid until it expires: ${trouble}`,
      });
    }
  };

  useEffect(() => {
    void enter(start(linked));
    // A link that is pasted into this tab signs in, and leaves the tab on its page.
    const follow = (event: HashChangeEvent): void => {
      const code = takeCode();
      if (!code) return;
      history.replaceState(null, '', event.oldURL);
      void enter(resume(code));
    };
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, [enter, start]);

  if (session) return children({ session, onEnd, onSignOut: () => void leave(session) });
  if (reason === undefined) return 'Loading…';
  return <Panel reason={reason} command={command} note={note} onKey={(key, stay) => enter(signIn(key, stay))} />;
}

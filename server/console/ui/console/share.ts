import { keep, resume, type Session, storedKey } from '../session';

// Only pages of the server's origin receive the messages of this channel.
const channel = new BroadcastChannel(`muster:session:${location.pathname}`);
const wanted = 'wanted';

channel.addEventListener('message', (event) => {
  if (event.data === wanted && storedKey()) channel.postMessage({ key: storedKey() });
});

// borrow asks the other tabs for their session. It returns '' when none answers soon.
function borrow(): Promise<string> {
  return new Promise((resolve) => {
    const signal = AbortSignal.timeout(500);
    signal.addEventListener('abort', () => resolve(''));
    const answered = ({ data }: MessageEvent<{ key?: string }>): void => {
      if (data.key) resolve(data.key);
    };
    channel.addEventListener('message', answered, { signal });
    channel.postMessage(wanted);
  });
}

// shareSession is resume for a tab that may have been opened beside one that is signed in.
export async function shareSession(code: string): Promise<Session> {
  const key = code || storedKey() ? '' : await borrow();
  return key ? keep(key) : resume(code);
}

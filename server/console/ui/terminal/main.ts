// A terminal for one command in an instance. The console shows this page in a frame, which names the command.
import { FitAddon } from '@xterm/addon-fit';
import { Terminal } from '@xterm/xterm';
import { socketOf, storedKey } from '../session';
import './main.css';

// The types of messages, and their longest payload; see exec.go.
const [stdin, stdout, stderr, resize, exit, credit] = [0, 1, 2, 3, 4, 6];
const longest = 32 * 1024;
const window = 256 * 1024; // bytes of output that may be on their way

const terminal = new Terminal({
  screenReaderMode: true,
  fontSize: 14,
  lineHeight: 1.2, // a lower row cuts off the underscores of some fonts
  minimumContrastRatio: 4.5,
  theme: { background: '#12151a', foreground: '#e3e6ec' },
});
const fit = new FitAddon();
terminal.loadAddon(fit);
terminal.open(document.getElementById('terminal')!);
terminal.attachCustomKeyEventHandler((event) => !(event.key === 'Tab' && event.shiftKey));
fit.fit();

// xterm pauses while it is out of sight. After a resize in that time, it no longer scrolls to its last lines.
const sight = new IntersectionObserver((entries) => {
  if (entries.at(-1)!.isIntersecting && innerWidth > 0) fit.fit();
});
addEventListener('resize', () => {
  sight.disconnect();
  sight.observe(document.querySelector('.xterm-screen')!); // reports once, and then each change
});

// With screenReaderMode, xterm ignores text that comes without a key, as from dictation or an emoji picker.
let keyDown = false;
addEventListener('keydown', () => (keyDown = true), true);
addEventListener('keyup', () => (keyDown = false), true);
terminal.textarea?.addEventListener('input', (event) => {
  const { inputType, data } = event;
  if (!keyDown && inputType === 'insertText' && data) terminal.input(data);
});

const note = (text: string): void => terminal.write(`\r\n[${text.replace(/\p{Cc}/gu, ' ')}]\r\n`);

async function run(path: string, request: object): Promise<void> {
  const key = storedKey();
  const encoded = btoa(key).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  const socket = new WebSocket(await socketOf(path, key), [
    'muster-exec.2',
    ...(key ? [`muster-key.${encoded}`] : []), // a browser cannot set the header Authorization
  ]);
  socket.binaryType = 'arraybuffer';
  const encoder = new TextEncoder();
  const send = (type: number, payload: Uint8Array): void => {
    if (socket.readyState === WebSocket.OPEN) socket.send(Uint8Array.of(type, ...payload));
  };
  const sendJSON = (type: number, value: object): void => send(type, encoder.encode(JSON.stringify(value)));

  let typed = new Uint8Array();
  let allowed = 0; // bytes of input that the command accepts
  const flush = (): void => {
    for (let n; (n = Math.min(typed.length, allowed, longest)) > 0; allowed -= n) {
      send(stdin, typed.subarray(0, n));
      typed = typed.subarray(n);
    }
  };

  let ended = false;
  socket.onopen = () => {
    const env = { TERM: 'xterm-256color' };
    socket.send(JSON.stringify({ ...request, env, terminal: true, rows: terminal.rows, columns: terminal.cols }));
    sendJSON(credit, { bytes: window });
    terminal.onResize(({ rows, cols }) => sendJSON(resize, { rows, columns: cols }));
    terminal.onData((text) => {
      const more = encoder.encode(text);
      const all = new Uint8Array(typed.length + more.length);
      all.set(typed);
      all.set(more, typed.length);
      typed = all;
      flush();
    });
    terminal.focus();
  };
  socket.onmessage = ({ data }: MessageEvent<string | ArrayBuffer>) => {
    if (typeof data === 'string') {
      ended = true;
      return note((JSON.parse(data) as { message: string }).message);
    }
    if (data.byteLength === 0) return; // a keep-alive of a leader of 0.13.0
    const [type, payload] = [new Uint8Array(data)[0], new Uint8Array(data, 1)];
    const json = <T>(): T => JSON.parse(new TextDecoder().decode(payload)) as T;
    if (type === stdout || type === stderr) {
      terminal.write(payload, () => sendJSON(credit, { bytes: payload.length }));
    } else if (type === credit) {
      allowed += json<{ bytes: number }>().bytes;
      flush();
    } else if (type === exit) {
      const { code, failure } = json<{ code: number; failure?: string }>();
      ended = true;
      note(failure ?? `exited with status ${code}`);
    }
  };
  socket.onclose = ({ reason }) => ended || note(reason || 'the connection to the server has ended');
}

const { path, request } = (frameElement as HTMLElement | null)?.dataset ?? {};
if (path?.startsWith('exec/') && request) void run(path, JSON.parse(request) as object);
else note('open a terminal on the page of an app or an instance in the console');

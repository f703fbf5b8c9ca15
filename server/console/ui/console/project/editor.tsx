import { FolderOpen, type LucideIcon } from 'lucide-react';
import { memo, type ReactNode, useRef } from 'react';
import { messageOf } from '../../session';
import { useConsole } from '../context';

const maxFileBytes = 256 << 10;
const mostLines = 4000; // that get numbers and colours

interface Props {
  file: string; // its name in findings
  label: string;
  icon: LucideIcon;
  value: string;
  placeholder: string;
  rows: number;
  findings: { file: string; line: number; refused: boolean }[];
  onChange: (text: string) => void;
  tools?: ReactNode;
  children?: ReactNode;
}

// selectLine puts the cursor into a line of an editor.
export function selectLine(file: string, line: number): void {
  const area = document.getElementById(file) as HTMLTextAreaElement | null;
  if (!area) return;
  const end = area.value.split('\n', line).join('\n').length;
  area.setSelectionRange(end, end);
  area.focus({ preventScroll: true });
  area.previousElementSibling?.children[Math.max(line - 1, 0)]?.scrollIntoView({ block: 'center' });
}

async function readText(file: File): Promise<string> {
  if (file.size > maxFileBytes) throw new Error(`${file.name} is larger than ${maxFileBytes >> 10} KiB.`);
  const content = new Uint8Array(await file.arrayBuffer());
  const encoding = { '255,254': 'utf-16le', '254,255': 'utf-16be' }[content.slice(0, 2).join()];
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(content).replace(/\r\n?/g, '\n');
  } catch {
    throw new Error(`${file.name} is not UTF-8. Save it as UTF-8.`);
  }
}

const CodeLine = memo(function CodeLine({ text, mark }: { text: string; mark?: string }): ReactNode {
  const key = /^[ -]*[\w.<][\w./<-]*(?=:( |$)|=)/.exec(text)?.[0] ?? '';
  const parts = text.slice(key.length).split(/(\$\$|\$\{[^${}]*\}|\$\w+)/);
  return (
    <div className={mark}>
      {text.trimStart().startsWith('#') ? (
        <span className="muted">{text}</span>
      ) : (
        <>
          <span className="editor-key">{key}</span>
          {parts.map((part, k) =>
            k % 2 === 1 && part !== '$$' ? (
              <span key={k} className="editor-variable">
                {part}
              </span>
            ) : (
              part
            ),
          )}
        </>
      )}
    </div>
  );
});

// Editor is a plain text area above a copy of its text with numbers, colours and the marks of findings.
export function Editor({ file, label, icon: Icon, value, findings, onChange, ...props }: Props): ReactNode {
  const { say } = useConsole();
  const picker = useRef<HTMLInputElement>(null);
  const open = (chosen?: File): void => {
    if (chosen) readText(chosen).then(onChange, (cause: unknown) => say(messageOf(cause), true));
  };
  const lines = value.split('\n');
  const marks = new Map<number, string>();
  for (const f of findings)
    if (f.file === file && (f.refused || !marks.has(f.line))) marks.set(f.line, f.refused ? 'refused' : 'noted');
  return (
    <div
      className="card editor"
      onDrop={(event) => {
        if (event.dataTransfer.files.length > 0) event.preventDefault();
        open(event.dataTransfer.files[0]);
      }}
    >
      <div className="row editor-head">
        <label htmlFor={file}>
          <Icon /> {label}
        </label>
        {props.tools}
        <button type="button" className="small" onClick={() => picker.current!.click()}>
          <FolderOpen />
          Open {file}
        </button>
        <input
          ref={picker}
          type="file"
          hidden
          onChange={({ target }) => {
            open(target.files?.[0]);
            target.value = '';
          }}
        />
      </div>
      <div className="editor-window">
        <div className="editor-sheet" style={{ minHeight: `${props.rows + 1}lh` }}>
          <div className="editor-lines" aria-hidden>
            {lines.slice(0, mostLines).map((text, k) => (
              <CodeLine key={k} text={text} mark={marks.get(k + 1)} />
            ))}
            {lines.length > mostLines && <div>{lines.slice(mostLines).join('\n') + '\n'}</div>}
          </div>
          <textarea
            id={file}
            value={value}
            placeholder={props.placeholder}
            spellCheck={false}
            autoCapitalize="off"
            autoComplete="off"
            autoCorrect="off"
            aria-invalid={[...marks.values()].includes('refused')}
            onChange={(event) => onChange(event.target.value)}
          />
        </div>
      </div>
      <div className="editor-foot">{props.children}</div>
    </div>
  );
}

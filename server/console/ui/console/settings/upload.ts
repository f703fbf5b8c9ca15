import { base, headersOf, reasonOf } from '../../session';

type Bytes = Uint8Array<ArrayBuffer>;

export const toBase64 = (bytes: Bytes): string => btoa(Array.from(bytes, (b) => String.fromCharCode(b)).join(''));

export const fromBase64 = (text: string): Bytes => Uint8Array.from(atob(text), (c) => c.charCodeAt(0));

const block = 512;

// packFile returns a tar file with one file, which belongs to root and which everybody may read.
function packFile(content: Bytes): Blob {
  const header = new Uint8Array(block);
  const write = (offset: number, text: string): void => header.set(new TextEncoder().encode(text), offset);
  const [name, mode, size, checksum, type] = [0, 100, 124, 148, 156];
  write(name, 'mount');
  write(mode, '0000644');
  write(size, content.length.toString(8).padStart(11, '0'));
  write(type, '0');
  write(checksum, ' '.repeat(8));
  const sum = header.reduce((total, byte) => total + byte, 0);
  write(checksum, `${sum.toString(8).padStart(6, '0')}\0`);
  const padding = (block - (content.length % block)) % block;
  return new Blob([header, content, new Uint8Array(padding + 2 * block)]);
}

// uploadFile stores a file to mount, and returns its checksum.
export async function uploadFile(key: string, content: Bytes): Promise<string> {
  const response = await fetch(new URL('mounted-files', base), {
    method: 'PUT',
    headers: headersOf(key),
    body: packFile(content),
    credentials: 'omit',
    redirect: 'error',
  }).catch(() => {
    throw new Error(`the file could not be sent to ${base.host}`);
  });
  if (!response.ok) throw new Error(await reasonOf(response));
  return ((await response.json()) as { sha256: string }).sha256;
}

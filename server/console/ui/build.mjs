// Bundles the console into OUT (default ../assets), every file gzip-compressed,
// with the licences of everything that went in. The bundle depends on nothing
// but the sources here and package-lock.json: same input, same output.
//
//   node build.mjs [OUT]
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, join, relative, resolve, sep } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { build } from 'esbuild';

const here = import.meta.dirname;
const out = resolve(process.argv[2] ?? join(here, '../assets'));

// rewrite returns a plugin that replaces a text in files of GraphiQL. The build fails if a file lacks the text. Use it
// only for what screen readers need: all else is done with GraphiQL's options, its plugins and CSS.
function rewrite(name, filter, text, replacement) {
  const load = ({ path }) => {
    const source = readFileSync(path, 'utf8');
    if (!source.includes(text)) throw new Error(`${path} lacks the text that ${name} replaces: ${text}`);
    return { contents: source.replace(text, replacement), loader: 'default' };
  };
  return { name, setup: (bundler) => bundler.onLoad({ filter }, load) };
}

// The editor is the main part of a page, or lies in a frame of the console. In both places, its bars must not be the
// banner of the whole page for screen readers.
const noBanner = rewrite(
  'no-banner',
  /@graphiql\/react\/dist\/components\/top-bar\/index\.js$/,
  'role: "banner"',
  'role: "none"',
);
const noPaneBanners = rewrite(
  'no-pane-banners',
  /@graphiql\/react\/dist\/components\/(panel-header|response-editor\/response-header)\/index\.js$/,
  'jsxs("header"',
  'jsxs("div"',
);

const result = await build({
  absWorkingDir: here,
  entryPoints: {
    console: 'console/main.tsx',
    terminal: 'terminal/main.ts',
    main: 'main.tsx',
    editor: 'workers/editor.js',
    json: 'workers/json.js',
    graphql: 'workers/graphql.js',
  },
  outdir: out,
  write: false,
  bundle: true,
  minify: true,
  metafile: true,
  format: 'esm',
  target: 'es2022',
  jsx: 'automatic',
  assetNames: '[name]',
  loader: { '.ttf': 'file', '.woff2': 'file', '.graphql': 'text' },
  define: { 'process.env.NODE_ENV': '"production"' },
  alias: {
    '@graphiql/plugin-collections': './unused_plugins.ts',
    '@graphiql/plugin-query-builder': './unused_plugins.ts',
  },
  plugins: [noBanner, noPaneBanners],
  legalComments: 'none',
  logLevel: 'warning',
});

const files = new Map(result.outputFiles.map((f) => [relative(out, f.path), f.contents]));
for (const path of ['index.html', 'icon.svg', 'console/console.html', 'terminal/terminal.html']) {
  files.set(basename(path), readFileSync(join(here, path)));
}
files.set('licenses.txt', Buffer.from(licences(Object.keys(result.metafile.inputs))));

mkdirSync(out, { recursive: true });
for (const name of readdirSync(out)) {
  if (!files.has(name.replace(/\.gz$/, ''))) rmSync(join(out, name));
}
const sums = {};
for (const [name, bytes] of [...files].sort(([a], [b]) => (a < b ? -1 : 1))) {
  sums[name] = sha256(bytes);
  writeCompressed(join(out, `${name}.gz`), bytes);
}
writeFileSync(join(out, 'manifest.json'), `${JSON.stringify({ inputs: inputSums(), files: sums }, null, 2)}\n`);

// writeCompressed leaves a file with the same content as it is: another zlib
// compresses to other bytes, which is no change.
function writeCompressed(path, bytes) {
  if (existsSync(path) && gunzipSync(readFileSync(path)).equals(Buffer.from(bytes))) return;
  writeFileSync(path, gzipSync(bytes, { level: 9 }));
}

// inputSums names what the bundle was made from, so that a test can tell a
// stale one without Node: every file here but the installed packages.
function inputSums() {
  const sums = {};
  for (const name of readdirSync(here, { recursive: true }).sort()) {
    const path = join(here, name);
    if (name.split(sep)[0] === 'node_modules' || !statSync(path).isFile()) continue;
    sums[name.split(sep).join('/')] = sha256(readFileSync(path));
  }
  return sums;
}

function sha256(bytes) {
  return createHash('sha256').update(bytes).digest('hex');
}

// licences gathers the licence texts of the packages that inputs came from.
function licences(inputs) {
  const roots = new Set();
  for (const input of inputs) {
    const root = input.match(/^.*node_modules\/(@[^/]+\/[^/]+|[^/]+)/);
    if (root) roots.add(root[0]);
  }
  const sections = [...roots].sort().map((root) => {
    const dir = join(here, root);
    const pkg = JSON.parse(readFileSync(join(dir, 'package.json'), 'utf8'));
    const texts = readdirSync(dir)
      .filter((n) => /^(licen[cs]e|copying|notice|thirdpartynotices)/i.test(n))
      .sort()
      .map((n) => readFileSync(join(dir, n), 'utf8').replace(/\r\n/g, '\n').trim());
    const title = `${pkg.name} ${pkg.version} (${pkg.license ?? 'see below'})`;
    return [title, '-'.repeat(title.length), ...texts].join('\n\n');
  });
  return `The console is built from these packages.\n\n${sections.join('\n\n\n')}\n`;
}

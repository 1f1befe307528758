// Builds dist/: the library with its types by tsc (dist/lib), the command line by esbuild (dist/cli): main.cjs, which answers `--help` and loads
// next to nothing, program.cjs with all commands, and frequent.cjs with `check` and `render` alone, which loads the packages that few files need
// (cel.cjs, age.cjs, x509.cjs) when it meets one. Beside each of them lies the code that V8 compiled of it (src/cli/program.ts). `--cli` builds only the command line (what the demo and the end-to-end tests need), and `--out NAME` puts it into
// dist/NAME.
import { build } from 'esbuild';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  promises,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { spawnSync } from 'node:child_process';
import { basename, join } from 'node:path';
import { root, run } from './install.js';

const only = process.argv.includes('--cli');
/** Large packages that `check` and `render` need for some clusters only. */
const BESIDE = {
  cel: ['@bufbuild/cel', '@bufbuild/cel/ext'],
  age: ['age-encryption'],
  x509: ['@peculiar/asn1-x509', '@peculiar/asn1-schema'],
};
/**
 * Two nodes without anything special. Code for more would take longer to load at each start than to compile for the few files that need it.
 */
const PLAIN_CLUSTER = `ichor: 1
name: plain
endpoint: https://10.0.4.11:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], timeservers: [time.cloudflare.com] }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.11, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, platform: metal, address: 10.0.4.12, mac: "00:23:24:00:00:02", install: { disk: { serial: S2 } } }
patches: [{ machine: { sysctls: { vm.max_map_count: "262144" } } }]
`;

const out = process.argv.includes('--out') ? process.argv[process.argv.indexOf('--out') + 1] : 'cli';
// Built beside and swapped in, so that a program that is starting never finds half of it.
const fresh = join(root, `dist/.cli-${process.pid}`);
const common = {
  absWorkingDir: root,
  outdir: fresh,
  outExtension: { '.js': '.cjs' },
  format: 'cjs',
  // A script that is loaded with a code cache has no import() of its own.
  supported: { 'dynamic-import': false },
  metafile: true,
  bundle: true,
  platform: 'node',
  target: 'node20',
  // Names stay, but for `frequent.cjs`: they are in the stack that a defect prints.
  minifySyntax: true,
  minifyWhitespace: true,
  // The ES form of packages that have one: CommonJS behind a dynamic import would only show its default export.
  mainFields: ['module', 'main'],
  legalComments: 'none',
  logLevel: 'warning',
  // Its main form for Node is CommonJS, which costs each call an indirection and needs a require of its own.
  alias: { yaml: './node_modules/yaml/browser/index.js' },
};
const bundles = await Promise.all([
  build({
    ...common,
    entryPoints: { main: 'src/cli/main.ts' },
    define: { 'import.meta.url': 'mainUrl' },
    // Node.js 21 and 22 before 22.3 lack `getBuiltinModule`.
    banner: {
      js: "process.getBuiltinModule ??= require; const mainUrl = require('node:url').pathToFileURL(__filename).href;",
    },
  }),
  commands('program', []),
  commands(
    'frequent',
    [
      { name: 'without-others', setup: leaveOutOthers },
      { name: 'packages-beside', setup: loadPackagesFromBeside },
      { name: 'without-descriptions', setup: leaveOutDescriptions },
      { name: 'late-promises', setup: loadPromisesWhenCalled },
    ],
    // Short names load sooner; src/cli/stack.ts translates the places in a stack.
    { minifyIdentifiers: true, sourcemap: 'external', sourcesContent: false },
  ),
  ...Object.entries(BESIDE).map(([name, packages]) => packagesInOneFile(name, packages)),
]);
for (const name of ['program', 'frequent', ...Object.keys(BESIDE)]) wrapProgram(join(fresh, `${name}.cjs`));
await writeTables();
writeCodeCaches();
const inputs = bundles.flatMap(({ metafile }) => Object.keys(metafile.inputs));
writeFileSync(join(fresh, 'THIRD-PARTY-LICENSES.txt'), licencesOf(inputs));
rmSync(join(root, 'dist', out), { recursive: true, force: true });
renameSync(fresh, join(root, 'dist', out));
if (!only) {
  rmSync(join(root, 'dist/lib'), { recursive: true, force: true });
  // `npm run check` checks the types.
  run('npx', ['--no-install', 'tsc', '-p', 'tsconfig.build.json', '--noCheck']);
}

function commands(name, plugins, options = {}) {
  return build({
    ...common,
    entryPoints: { [name]: 'src/cli/run.ts' },
    define: { 'import.meta.url': 'programUrl' },
    ...options,
    plugins: [
      { name: 'cel-when-needed', setup: loadCelWhenNeeded },
      { name: 'stdout-untouched', setup: leaveStdoutAlone },
      { name: 'tables-beside', setup: loadTablesFromBeside },
      ...plugins,
    ],
  });
}

/** For the file that is loaded at every save: the fewer functions it has, the sooner it runs. */
function leaveOutOthers({ onResolve, onLoad }) {
  onResolve({ filter: /^\.\/(commands\/|check-live)/ }, ({ kind, path }) =>
    kind === 'dynamic-import' && !/^\.\/commands\/(check|render)\.ts$/.test(path)
      ? { path, namespace: 'left-out' }
      : undefined,
  );
  onLoad({ filter: /.*/, namespace: 'left-out' }, ({ path }) => ({
    contents: `throw new Error(${JSON.stringify(`${path} is in program.cjs only`)});`,
  }));
}

/** Only the JSON Schema has a use for them, and zod copies a schema for each. `valueOf` gives the schema itself. */
function leaveOutDescriptions({ onLoad }) {
  onLoad({ filter: /src.spec.schema.\w+\.ts$/ }, ({ path }) => ({
    contents: readFileSync(path, 'utf8').replaceAll('.meta(', '.valueOf('),
    loader: 'ts',
  }));
}

/** Ichor decides about colours itself. picocolors looks at `process.stdout` when it is loaded, for which Node.js sets up a stream: 5 % of `ichor check`. */
function leaveStdoutAlone({ onLoad }) {
  onLoad({ filter: /picocolors\.js$/ }, ({ path }) => ({
    contents: readFileSync(path, 'utf8').replace('(p.stdout || {}).isTTY', 'false'),
  }));
}

/** The document tables are a quarter of `frequent.cjs`, and most clusters need one of them. */
function loadTablesFromBeside({ onLoad, onResolve }) {
  onResolve({ filter: /^\.\/talos-[\d.]+\.json$/ }, ({ path }) => ({ path, external: true }));
  onLoad({ filter: /src.talos.documents.tables\.ts$/ }, ({ path }) => ({
    contents: readFileSync(path, 'utf8')
      .replaceAll(/^import \{ json as .*$/gm, '')
      .replaceAll(/\btable1_(\d+)/g, "require('./talos-1.$1.json')"),
    loader: 'ts',
  }));
}

async function writeTables() {
  const folder = join(root, 'src/gen/talos');
  for (const name of readdirSync(folder)) {
    // They have no types, so Node.js reads them as they are.
    const { json } = await import(`data:text/javascript;base64,${readFileSync(join(folder, name), 'base64')}`);
    writeFileSync(join(fresh, `talos-${basename(name, '.ts')}.json`), json);
  }
}

function packagesInOneFile(name, packages) {
  const contents = packages.map((path) => `export * from '${path}';`).join('\n');
  return build({
    ...common,
    outdir: undefined,
    outfile: join(fresh, `${name}.cjs`),
    stdin: { contents, resolveDir: root },
  });
}

/** src/cli/program.ts gives the program a `require` that finds them. */
function loadPackagesFromBeside({ onResolve }) {
  onResolve({ filter: /^@?[a-z]/ }, ({ path }) => {
    const [name] = Object.entries(BESIDE).find(([, packages]) => packages.includes(path)) ?? [];
    return name === undefined ? undefined : { path: `./${name}.cjs`, external: true };
  });
}

/** Node.js loads readline and more with `node:fs/promises`, and `render` calls nothing of it. */
function loadPromisesWhenCalled({ onResolve, onLoad }) {
  onResolve({ filter: /^node:fs\/promises$/ }, ({ path }) => ({ path, namespace: 'late' }));
  onLoad({ filter: /.*/, namespace: 'late' }, () => ({
    contents: Object.keys(promises)
      .filter((name) => typeof promises[name] === 'function')
      .map((name) => `export const ${name} = (...args) => require('node:fs').promises.${name}(...args);`)
      .join('\n'),
  }));
}

/** Few files need the parser of CEL expressions, and loading it takes a tenth of `ichor check`. In a CommonJS bundle it can wait. */
function loadCelWhenNeeded({ onLoad }) {
  onLoad({ filter: /src.talos.cel.check\.ts$/ }, ({ path }) => {
    const text = readFileSync(path, 'utf8');
    const contents = text.replace(
      "import { parse } from '@bufbuild/cel';",
      "const parse = (text: string) => require('@bufbuild/cel').parse(text);",
    );
    if (contents === text) throw new Error(`${path} imports the CEL parser in another way`);
    return { contents, loader: 'ts' };
  });
}

/** As src/cli/program.ts calls it: a function, after a line with the hash by which its code caches are told apart. */
function wrapProgram(path) {
  // esbuild escapes what is not ASCII everywhere but in regular expressions.
  const source = readFileSync(path, 'utf8').replaceAll(
    /[^\0-\x7f]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  const build = createHash('sha256').update(source).digest('hex').slice(0, 16);
  writeFileSync(
    path,
    `// ${build}\n(function (module, require, __filename) { const programUrl = require('node:url').pathToFileURL(__filename).href;\n${source}\n})`,
  );
  if (!existsSync(`${path}.map`)) return;
  const map = JSON.parse(readFileSync(`${path}.map`, 'utf8'));
  // Two lines are new above it.
  writeFileSync(`${path}.map`, JSON.stringify({ ...map, mappings: `;;${map.mappings}` }));
}

/** Made by runs of commands that are to be quick, for each file that they load. Without them the program works as well. */
function writeCodeCaches() {
  const folder = join(fresh, 'made');
  mkdirSync(folder);
  writeFileSync(join(folder, 'cluster.yaml'), PLAIN_CLUSTER);
  const withCel = PLAIN_CLUSTER.replace('v1.13.9', 'v1.14.1').replace('serial: S2', 'match: "disk.size > 100u * GB"');
  writeFileSync(join(folder, 'cel.yaml'), withCel);
  const env = { ...process.env, XDG_CACHE_HOME: folder };
  const commands = [
    // With the keys of an old Talos: an RSA key takes seconds.
    'secrets generate --plaintext --talos-version v1.6.0',
    'diff cluster.yaml cluster.yaml',
    'render --to out',
    'check cel.yaml',
  ];
  for (const command of commands) {
    const args = [join(fresh, 'main.cjs'), ...command.split(' ')];
    const run = spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8', env });
    if (run.status !== 0)
      throw new Error(`the program that was built does not run:\nichor ${command}\n${run.stdout}${run.stderr}`);
  }
  for (const file of readdirSync(folder, { recursive: true }).filter((name) => name.endsWith('.cache'))) {
    renameSync(join(folder, file), join(fresh, basename(file)));
    chmodSync(join(fresh, basename(file)), 0o644);
  }
  rmSync(folder, { recursive: true });
}

/** A package without a file for it says it above the code. The Apache licence is the one of Ichor itself, in LICENSE. */
function noticesIn(folder, inputs) {
  const headers = inputs
    .filter((path) => path.startsWith(`${folder}/`))
    .flatMap((path) => readFileSync(join(root, path), 'utf8').match(/^(?:\/\/.*\n)+/gm) ?? [])
    .filter((comment) => /copyright/i.test(comment))
    .map((comment) => comment.replaceAll(/^\/\/ ?/gm, '').trim());
  return [...new Set(headers), 'The text of the Apache License 2.0 is in the file LICENSE of this package.'].join(
    '\n\n',
  );
}

/** The licences of the packages whose code is in the bundles ask that their texts go with it. */
function licencesOf(inputs) {
  const folders = inputs.flatMap((path) => /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []);
  const texts = [...new Set(folders)].toSorted().map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'));
    const files = readdirSync(join(root, folder)).filter((file) => /^(licen[cs]e|copying|notice)/i.test(file));
    const text = files.map((file) => readFileSync(join(root, folder, file), 'utf8').trim()).join('\n\n');
    return `${name} ${version} (${license})\n\n${text === '' ? noticesIn(folder, inputs) : text}`;
  });
  const line = '-'.repeat(80);
  return `The files in this folder hold code of these packages.\n\n${texts.map((text) => `${line}\n${text}\n`).join('\n')}`;
}

// Builds dist/: the library with its types by tsc (dist/lib), and the command line by Rolldown (dist/cli). The sources are bundled as they are, so what
// ships is what the tests ran. main.cjs answers `--help` and loads program.cjs, which has a V8 code cache beside it (src/cli/program.ts). The other
// files are loaded when a command needs them; ui/ has the web view. `--cli` builds only the command line, and `--out NAME` puts it into dist/NAME.
import { chmodSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { spawnSync } from 'node:child_process';
import { basename, join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { deflateRawSync } from 'node:zlib';
import { build, type OutputChunk, type OutputOptions, type Plugin, type RolldownOutput } from 'rolldown';
import { NEWEST } from '../src/catalog/versions.ts';
import { TABLE_TEXTS } from '../src/talos/documents/table-texts.ts';
import { buildUi } from './build-ui.ts';
import { root, run } from './install.js';

const { values: flags } = parseArgs({ options: { cli: { type: 'boolean' }, out: { type: 'string', default: 'cli' } } });
/**
 * Two nodes without anything special. Code for more would take longer to load at each start than to compile for the few files that need it.
 */
const PLAIN_CLUSTER = `ichor: 1
name: plain
endpoint: https://10.0.4.11:6443
talos: v${NEWEST.patch}
kubernetes: v${NEWEST.kubernetesDefault}
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], timeservers: [time.cloudflare.com] }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.11, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, platform: metal, address: 10.0.4.12, mac: "00:23:24:00:00:02", install: { disk: { serial: S2 } } }
patches: [{ machine: { sysctls: { vm.max_map_count: "262144" } } }]
`;

// Built beside and swapped in, so that a program that is starting never finds half of it.
const fresh = join(root, `dist/.cli-${process.pid}`);
process.once('exit', () => rmSync(fresh, { recursive: true, force: true }));
/** People run these commands at every save: they go into program.cjs with all that they import. */
const CACHED = /src.(?:cli.run|cli.commands.(?:check|render)(?:\.run)?|spec.lint.registry)\.ts$/;
/** The largest size in bytes of the files that every command loads. One wrong import can pull the whole program into them. */
const BUDGETS: Readonly<Record<string, number>> = { 'main.cjs': 20_000, 'program.cjs': 2_500_000 };
/** Imports from another chunk go through getters, which make the inner loops of age five times slower. */
const CIPHERS = { name: 'ciphers', test: /node_modules.@noble.ciphers./ };
/** The YAML library asks the environment at every token whether to print it. That is slow, and a token can be a secret. */
const WITHOUT_YAML_LOGS: Plugin = {
  name: 'without-yaml-logs',
  transform: {
    filter: { id: /node_modules.yaml./, code: 'env.LOG_' },
    handler: (code) => code.replaceAll(/\w+\.env\.LOG_(?:TOKENS|STREAM)/g, 'false'),
  },
};
const bundles = await Promise.all([
  bundle({ main: 'src/cli/main.ts' }, false),
  bundle({ program: 'src/cli/run.ts' }, { groups: [{ name: 'program', test: CACHED }, CIPHERS] }),
]);
bundles.flatMap(chunksOf).forEach(checkBudget);
const ui = await buildUi(join(fresh, 'ui'));
writeCodeCache();
const inputs = [...bundles, ui].flatMap(chunksOf).flatMap(({ moduleIds }) => moduleIds.map((id) => relative(root, id)));
writeFileSync(join(fresh, 'THIRD-PARTY-LICENSES.txt'), licencesOf(inputs));
rmSync(join(root, 'dist', flags.out), { recursive: true, force: true });
renameSync(fresh, join(root, 'dist', flags.out));
if (!flags.cli) {
  rmSync(join(root, 'dist/lib'), { recursive: true, force: true });
  // `npm run check` checks the types.
  run(process.execPath, ['node_modules/typescript/bin/tsc', '-p', 'tsconfig.build.json', '--noCheck']);
}

function chunksOf({ output }: RolldownOutput): readonly OutputChunk[] {
  return output.filter((file) => file.type === 'chunk');
}

function bundle(input: Record<string, string>, codeSplitting: OutputOptions['codeSplitting']): Promise<RolldownOutput> {
  return build({
    cwd: root,
    input,
    platform: 'node',
    preserveEntrySignatures: 'allow-extension',
    // The ES form of packages that have one: CommonJS behind a dynamic import would only show its default export.
    resolve: { mainFields: ['module', 'main'] },
    transform: { target: 'node26' },
    plugins: [
      { name: 'packed-tables', load: (id) => (/documents.table-texts\.ts$/.test(id) ? packedTables() : null) },
      WITHOUT_YAML_LOGS,
    ],
    checks: { ineffectiveDynamicImport: false },
    output: {
      dir: fresh,
      format: 'cjs',
      entryFileNames: '[name].cjs',
      chunkFileNames: '[name]-[hash].cjs',
      codeSplitting,
      // A script that is loaded with a code cache has no import() of its own.
      dynamicImportInCjs: false,
      comments: false,
      // Names stay: they are in the stack that a defect prints. Pure ASCII is decoded faster, into half the memory.
      minify: { mangle: false, compress: true, codegen: { asciiOnly: true } },
    },
  });
}

/** Each minor of Talos adds a table of over 100 kB, and a command reads one or two. They are bundled compressed, and unpacked on demand. */
function packedTables(): string {
  const getters = Object.entries(TABLE_TEXTS).map(
    ([minor, json]) => `get '${minor}'() { return unpack('${deflateRawSync(json).toString('base64')}'); }`,
  );

  return `import { inflateRawSync } from 'node:zlib';
const unpack = (packed) => inflateRawSync(Buffer.from(packed, 'base64')).toString();
export const TABLE_TEXTS = { ${getters.join(',\n')} };`;
}

function checkBudget({ fileName, code, modules }: OutputChunk): void {
  const size = Buffer.byteLength(code);
  const budget = BUDGETS[fileName] ?? Infinity;
  if (size <= budget) return;

  const largest = Object.entries(modules)
    .toSorted(([, one], [, other]) => other.renderedLength - one.renderedLength)
    .slice(0, 10)
    .map(([id]) => `  ${relative(root, id)}\n`);
  process.stderr.write(
    `${fileName} has ${size} bytes, and its budget is ${budget}. Every command loads it, so find the import that made it grow. Its largest modules:\n${largest.join('')}`,
  );
  process.exit(1);
}

/** Made by a run of `ichor render`. Without it the program works as well. */
function writeCodeCache(): void {
  const folder = join(fresh, 'made');
  mkdirSync(folder);
  writeFileSync(join(folder, 'cluster.yaml'), PLAIN_CLUSTER);
  const env = { ...process.env, XDG_CACHE_HOME: folder };
  const commands = [
    // With the keys of an old Talos: an RSA key takes seconds.
    'secrets generate --plaintext --talos-version v1.6.0',
    'render --to out',
  ];

  for (const command of commands) {
    const args = [join(fresh, 'main.cjs'), ...command.split(' ')];
    const run = spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8', env });
    if (run.status === 0) continue;

    process.stderr.write(`The program that was built does not run:\nichor ${command}\n${run.stdout}${run.stderr}`);
    process.exit(1);
  }

  for (const file of readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.cache'),
  )) {
    renameSync(join(folder, file), join(fresh, basename(file)));
    chmodSync(join(fresh, basename(file)), 0o644);
  }

  rmSync(folder, { recursive: true });
}

/** A package without a file for it says it above the code. The Apache licence is the one of Ichor itself, in LICENSE. */
function noticesIn(folder: string, inputs: readonly string[]): string {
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
function licencesOf(inputs: readonly string[]): string {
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

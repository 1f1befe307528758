/** Reads a topf project and generates the same configs as topf, without running any of the project's programs. */
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import type { Random } from '../../base/system.ts';
import { readTextFile } from '../../base/text-file.ts';
import { loadBundle } from '../../secrets/bundle-file.ts';
import type { Identities } from '../../secrets/identities.ts';
import { sampleBundle } from '../../secrets/sample-bundle.ts';
import { decryptSops, isSopsText } from '../../secrets/sops/file.ts';
import { FALLBACK_VERSIONS } from '../../spec/import/from-configs.ts';
import type { ImportNote } from '../../spec/import/note.ts';
import { plainDocuments } from '../../spec/import/plain-yaml.ts';
import { topfConfigs } from '../../spec/import/topf/configs.ts';
import { isTemplate, type TopfFile } from '../../spec/import/topf/patches.ts';
import { foldersOf, parseTopf, projectNotes, type TopfProject } from '../../spec/import/topf/project.ts';
import { secretPlaceholder, TopfSecrets } from '../../spec/import/topf/secrets.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { suggestImporter } from './folder.ts';
import type { ConfigsInput } from './from-configs.ts';
import { hasValsReferences } from '../../secrets/vals.ts';
import type { SecretVariable } from '../../spec/import/secret-variables.ts';
import { FROM_NODES } from '../../spec/other-file.ts';
import { UnusableKeyError } from '../../secrets/bundle-check.ts';

export interface TopfRequest {
  /** topf.yaml, as an absolute path. */
  readonly file: string;
  /** The folder of the cluster file. */
  readonly home: string;
  /** The encrypted file for the project's secrets, as written in the cluster file. If undefined, secrets come from the environment. */
  readonly variables: string | undefined;
  readonly identities: () => Promise<Identities>;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly random: Random;
}

/** `named` is the project's folder or file, as the user typed it. */
export function topfFileOf(cwd: string, named: string): string {
  const path = resolve(cwd, named);
  if (existsSync(path) && !statSync(path).isDirectory()) return path;

  const found = ['topf.yaml', 'topf.yml'].map((name) => join(path, name)).find((name) => existsSync(name));
  if (found !== undefined) return found;

  throw new IchorError('not-found', `there is no topf.yaml in ${named}`, {
    hint: suggestImporter(cwd, named) ?? 'Pass the path of topf.yaml, or of its directory.',
  });
}

export async function readTopf(request: TopfRequest): Promise<ConfigsInput> {
  const folder = dirname(request.file);
  const main = await fileAt(request.file, request);
  const project = parseTopf(main.text, main.name);
  if (!project.nodes.some(({ role }) => role === 'control-plane'))
    throw new IchorError('invalid-input', `${main.name} lists no control plane`, { hint: FROM_NODES });

  const root = resolve(folder, project.patchesDir);
  const patches = new Map<string, readonly TopfFile[]>();
  for (const name of new Set(project.nodes.flatMap(foldersOf)))
    patches.set(name, await Promise.all(patchFiles(join(root, name), []).map((path) => fileAt(path, request))));
  const schematics = new Map<string, TopfFile>();

  for (const { schematicId = '' } of [project, ...project.nodes])
    if (schematicId.startsWith('@'))
      schematics.set(schematicId, await fileAt(resolve(folder, schematicId.slice(1)), request));

  const own = await openProjectBundle(project, request);
  const secrets = new TopfSecrets(request.variables);
  const [encrypted] = main.encrypted === undefined ? [] : plainDocuments(main.encrypted);
  const made = topfConfigs({ project, encrypted, patches, schematics, bundle: own.bundle, env: request.env, secrets });

  // These settings become cluster file keys, which cannot hold secret references.
  const { data: _data, nodes, ...keys } = project;
  const inKeys = encryptedEntries({ ...keys, nodes: nodes.map((node) => ({ ...node, data: {} })) }, encrypted);
  const inMain = [...inKeys, ...encryptedEntries(project, encrypted)];

  return {
    ...made,
    source: `${main.name} of topf`,
    sources: [main, ...[...patches.values()].flat(), ...schematics.values()].map((one) => ({
      file: one.name,
      text: one.encrypted ?? one.text,
    })),
    paths: { bundle: own.path, variables: request.variables, isBundlePlain: !own.isEncrypted },
    variables: secrets
      .variables()
      .map((variable) => ({ ...variable, value: variable.value ?? secretPlaceholder(variable.name) })),
    encryptedValues: [...secrets.variables(), ...inKeys].flatMap(({ name, value, reference }) => {
      if (value === undefined || reference !== undefined) return [];
      const key = inMain.find((entry) => entry.value === value)?.name;
      return [{ name, value, ...(key !== undefined && { file: main.name, key }) }];
    }),
    notes: [...projectNotes(project, main.name), ...own.notes, ...made.notes, ...folderNotes(root, patches)],
  };
}

/** The values that the stored file has encrypted, named by their paths, such as `nodes[0].ip`. */
function encryptedEntries(value: unknown, stored: unknown, path = ''): readonly SecretVariable[] {
  if (typeof value === 'string') return String(stored).startsWith('ENC[') ? [{ name: path.slice(1), value }] : [];
  if (typeof value !== 'object' || value === null || typeof stored !== 'object' || stored === null) return [];
  return Object.entries(value).flatMap(([key, inner]) =>
    encryptedEntries(inner, Reflect.get(stored, key), Array.isArray(value) ? `${path}[${key}]` : `${path}.${key}`),
  );
}

async function fileAt(path: string, { file, home, identities }: TopfRequest): Promise<TopfFile> {
  const name = relative(dirname(file), path);
  const written = readTextFile(path, name);
  const place = { name, path: relative(home, path) };
  if (isTemplate(place) || !isSopsText(written)) return { ...place, text: written };
  return { ...place, text: await decryptSops(written, name, await identities()), encrypted: written };
}

const MAX_ENTRIES = 10_000;

/** Lists patch files recursively, in byte order. Like topf, accepts any name that contains `.yaml`, even `x.yaml.bak`. */
function patchFiles(folder: string, above: readonly string[], seen = { entries: 0 }): readonly string[] {
  if (!existsSync(folder) || above.includes(realpathSync(folder))) return [];

  const names = readdirSync(folder).toSorted((left, right) => Buffer.compare(Buffer.from(left), Buffer.from(right)));
  seen.entries += names.length;
  if (seen.entries > MAX_ENTRIES)
    throw new IchorError(
      'invalid-input',
      `${above[0] ?? folder} has more than ${MAX_ENTRIES.toLocaleString('en')} entries, the limit for a directory of patches`,
      {
        hint: 'Look for a link that leads out of the project.',
      },
    );

  return names.flatMap((name) => {
    const path = join(folder, name);
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true)
      return patchFiles(path, [...above, realpathSync(folder)], seen);
    if (!/\.ya?ml/.test(name)) return [];
    if (/\.ya?ml(\.tpl)?$/.test(name)) return [path];

    throw new IchorError('invalid-input', `${path} is a patch for topf up to 0.6, and is ignored from 0.7 on`, {
      hint: 'Remove the file or rename it to end in .yaml, or use `ichor import cluster`, which asks the nodes.',
    });
  });
}

function folderNotes(root: string, patches: ReadonlyMap<string, readonly TopfFile[]>): readonly ImportNote[] {
  const inner = (name: string): readonly string[] =>
    existsSync(join(root, name))
      ? readdirSync(join(root, name), { withFileTypes: true })
          .filter((entry) => !entry.isFile())
          .map((entry) => `${name}/${entry.name}`)
      : [];
  const unused = ['control-plane', 'worker', ...inner('class'), ...inner('node')].filter(
    (name) => !patches.has(name) && patchFiles(join(root, name), []).length > 0,
  );
  const oddlyNamedPatches = [...patches.values()].flat().filter(({ name }) => !/\.ya?ml(\.tpl)?$/.test(name));

  return [
    ...unused.map((name): ImportNote => ({
      kind: 'lost',
      place: `${name}/`,
      what: 'its patches',
      reason: 'they apply to no node of the project',
    })),
    ...oddlyNamedPatches.map(({ name }): ImportNote => ({
      kind: 'check',
      place: name,
      what: 'a patch',
      reason: 'topf applies every file with `.yaml` in its name, so this file is imported too',
    })),
  ];
}

interface ProjectBundle {
  readonly bundle: SecretsBundle;
  /** The path as written in the cluster file. */
  readonly path: string;
  readonly isEncrypted: boolean;
  readonly notes: readonly ImportNote[];
}

/** Opens the project's bundle, or falls back to a sample. The comparison only needs the same bundle on both sides. */
async function openProjectBundle(
  { secretsPath, secretsProvider }: TopfProject,
  request: TopfRequest,
): Promise<ProjectBundle> {
  const file = resolve(dirname(request.file), secretsPath);
  const path = relative(request.home, file);
  const sample = async (at: string, reason: string): Promise<ProjectBundle> => ({
    bundle: await sampleBundle(FALLBACK_VERSIONS.talos, request.random),
    path: at,
    isEncrypted: true,
    notes: [{ kind: 'check', place: 'secrets', what: at, reason }],
  });
  const fromNode =
    'Import the cluster’s bundle from a control plane before `ichor plan`: `ichor secrets import --from-node ADDRESS`';
  if (secretsProvider !== undefined)
    return sample(DEFAULT_BUNDLE, `Ichor does not run ${basename(secretsProvider)}. ${fromNode}`);
  if (!existsSync(file)) return sample(DEFAULT_BUNDLE, `there is no ${secretsPath}. ${fromNode}`);

  try {
    if (hasValsReferences(readTextFile(file, secretsPath)))
      return {
        ...(await sample(path, 'the bundle is used unchanged: each command that needs the secrets runs `vals`')),
        isEncrypted: false,
      };

    const loaded = await loadBundle({ path: file, identities: request.identities });
    if (loaded !== undefined) return { bundle: loaded.bundle, path, isEncrypted: loaded.isEncrypted, notes: [] };
  } catch (reason) {
    if (!(reason instanceof IchorError) || reason instanceof UnusableKeyError) throw reason;
    return sample(path, `the bundle is used unchanged, but could not be opened now: ${reason.message}`);
  }

  return sample(DEFAULT_BUNDLE, fromNode);
}

const DEFAULT_BUNDLE = 'secrets.sops.yaml';

/**
 * Reads a project as talhelper does: substitutes variables, resolves files, and merges group settings into nodes (`pkg/config/loader.go`,
 * `nodeconfigs.go`). Anything that talhelper would ignore or reject is reported.
 */
import { IchorError } from '../../../base/errors.ts';
import { kubernetesRange } from '../../../catalog/versions.ts';
import { pathText } from '../../../talos/documents/finding.ts';
import { isRecord } from '../../patch-facts.ts';
import type { ImportNote } from '../note.ts';
import type { KnownVariables } from '../secret-variables.ts';
import { asText, plainDocuments, recordList, refuseLostValues, textList } from '../plain-yaml.ts';
import type { PlainMap } from '../plain-yaml.ts';
import { commentsOf, type FileComment } from './comments.ts';
import { FORMER_KEYS, KEYS } from './keys.ts';
import { migrateProjectPatches } from './migrate-patches.ts';
import { PatchReader, type PatchReaderDeps, type PatchSource } from './patch-reader.ts';
import { foreignFields, withoutField } from './talos-fields.ts';
import { firstDocument } from './patch-text.ts';
import { ProjectVariables } from './project-variables.ts';
import { withoutComments } from './substitute.ts';

export interface ProjectFile {
  readonly text: string;
  /** True if the file is encrypted, so its values must not be written out without a warning. */
  readonly isSecret: boolean;
  /** The encrypted text. */
  readonly encrypted?: string;
  /** Set if the file cannot be decrypted. `text` is then the encrypted content, in which only keys are readable. */
  readonly lockedBy?: string;
}

export interface ProjectSource {
  /** The name of `talconfig.yaml`, for messages. */
  readonly file: string;
  /**
   * Reads and decrypts a project file. Returns undefined if it is missing. With `mayBeLocked`, a file that cannot be decrypted is returned
   * encrypted.
   */
  readonly read: (path: string, mayBeLocked?: boolean) => Promise<ProjectFile | undefined>;
  /** Checks that a file exists, without opening it. */
  readonly has: (path: string) => Promise<boolean>;
  /** The process' environment, which talhelper reads too; `talenv` files win. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The encrypted file that the import may write, as the cluster file names it. */
  readonly variablesFile?: string;
  /** The variable files, and the candidate secrets files (the last existing one wins). Both default to talhelper's names. */
  readonly envFiles?: readonly string[];
  readonly secretFiles?: readonly string[];
}

export interface ProjectNode {
  readonly index: number;
  readonly hostname: string;
  readonly addresses: readonly string[];
  readonly isControlPlane: boolean;
  /** The group's keys, overridden by the node's own. */
  readonly values: PlainMap;
  readonly groupPatches: readonly PatchSource[];
  readonly patches: readonly PatchSource[];
  readonly extraManifests: readonly PatchSource[];
}

export interface Project {
  readonly file: string;
  readonly values: PlainMap;
  readonly talos: string;
  readonly kubernetes: string;
  readonly nodes: readonly ProjectNode[];
  readonly patches: readonly PatchSource[];
  /** The secrets file that talhelper would use. */
  readonly secrets: string | undefined;
  readonly hasEncryptedSecrets: boolean;
  readonly notes: readonly ImportNote[];
  /** The error about unset variables, reported if leaving them as `${NAME}` makes the cluster file invalid. */
  readonly unfilled: IchorError | undefined;
  /** The project's variables, with file paths as written in talconfig.yaml. */
  readonly variables: KnownVariables;
  /** The comments in talconfig.yaml. */
  readonly comments: readonly FileComment[];
}

/** The Talos version that talhelper 3.1.16 uses if the project sets none. */
const DEFAULT_TALOS = 'v1.13.8';
const SECRET_FILES = ['talsecret.yaml', 'talsecret.sops.yaml', 'talsecret.yml', 'talsecret.sops.yml'];

export async function readProject(source: ProjectSource): Promise<Project> {
  const notes: ImportNote[] = [];
  const variables = await ProjectVariables.read(source, notes);

  try {
    return migrateProjectPatches(await readProjectWithVariables(source, variables, notes));
  } catch (reason) {
    throw variables.unfilled() ?? reason;
  }
}

async function readProjectWithVariables(
  source: ProjectSource,
  variables: ProjectVariables,
  notes: ImportNote[],
): Promise<Project> {
  const talconfig = await readTalconfig(source, variables);
  const patchReader = new PatchReader({ source, variables, notes, ...talconfig });
  const projectReader = new ProjectReader(source, patchReader, notes);
  const root = projectReader.withKnownKeys(talconfig.root, '', KEYS.cluster);
  const groups = {
    controlPlane: projectReader.withKnownKeys(recordOf(root['controlPlane']), 'controlPlane', KEYS.group),
    worker: projectReader.withKnownKeys(recordOf(root['worker']), 'worker', KEYS.group),
  };
  const nodes: ProjectNode[] = [];

  for (const [index, node] of recordList(root['nodes']).entries()) {
    const isControlPlane = node['controlPlane'] === true;
    const name = isControlPlane ? 'controlPlane' : 'worker';
    nodes.push(await projectReader.node({ node, index, group: groups[name], groupName: name }));
  }

  if (nodes.length === 0)
    throw new IchorError('invalid-input', `${source.file} has no nodes`, { hint: 'talhelper needs `nodes:` too.' });

  const patches = await patchReader.patches(root['patches'], 'patches');
  const manifests = await patchReader.contents(root['inlineManifests'], 'inlineManifests', 'contents');
  const secrets = await projectReader.secretsFile();
  variables.noteUnfilled();
  const talos = withVPrefix(asText(root['talosVersion']) ?? DEFAULT_TALOS);

  return {
    file: source.file,
    values: { ...root, inlineManifests: manifests },
    talos,
    kubernetes: withVPrefix(asText(root['kubernetesVersion']) ?? projectReader.defaultKubernetes(talos)),
    nodes,
    patches,
    secrets,
    hasEncryptedSecrets: secrets !== undefined && (await source.read(secrets, true))?.isSecret === true,
    notes,
    unfilled: variables.unfilled(),
    variables: {
      secret: variables.secrets(),
      nonSecret: variables.plaintextVariables(),
      decryptedTexts: variables.decryptedTexts,
      targetFile: source.variablesFile,
    },
    comments: talconfig.comments,
  };
}

async function readTalconfig(
  source: ProjectSource,
  variables: ProjectVariables,
): Promise<{ readonly root: PlainMap } & Pick<PatchReaderDeps, 'written' | 'comments' | 'referring'>> {
  const { file } = source;
  const found = await source.read(baseName(file));
  if (found === undefined) throw new IchorError('not-found', `there is no ${file}`);

  refuseLostValues(found.text, file);

  const plain = withoutComments(found.text, file);
  const [root] = plainDocuments(variables.filled(plain, file));
  if (plain.trim() === '') throw new IchorError('invalid-input', `${file} is empty`);
  if (!isRecord(root)) throw new IchorError('invalid-input', `${file} is not a talhelper file: expected a map of keys`);

  return {
    root,
    written: found.text,
    comments: commentsOf(found.text),
    referring: firstDocument(variables.referring(plain)),
  };
}

export function requiredText(map: PlainMap, key: string, file: string): string {
  const text = asText(map[key]);
  if (text !== undefined && text !== '') return text;
  throw new IchorError('invalid-input', `${file} has no \`${key}\``, {
    hint: 'talhelper refuses such a file as well.',
  });
}

function recordOf(value: unknown): PlainMap {
  return isRecord(value) ? value : {};
}

function withVPrefix(version: string): string {
  return version.startsWith('v') ? version : `v${version}`;
}

interface NodeInGroup {
  readonly node: PlainMap;
  readonly index: number;
  readonly group: PlainMap;
  readonly groupName: string;
}

class ProjectReader {
  readonly #source: ProjectSource;
  readonly #patches: PatchReader;
  readonly #notes: ImportNote[];

  constructor(source: ProjectSource, patches: PatchReader, notes: ImportNote[]) {
    this.#source = source;
    this.#patches = patches;
    this.#notes = notes;
  }

  async node({ node: written, index, group, groupName }: NodeInGroup): Promise<ProjectNode> {
    const place = `nodes[${index}]`;
    const node = this.withKnownKeys(written, place, KEYS.node);

    // A node with an empty override still inherits the group's value (`mergeNodeConfigs`).
    const inherits = (flag: string, key: string): boolean =>
      node[flag] !== true || node[key] === undefined || node[key] === null;
    const own = Object.fromEntries(Object.entries(node).filter(([, value]) => !isZero(value)));
    const certSANs = [
      ...textList(node['certSANs']),
      ...(inherits('overrideMachineCertSANs', 'certSANs') ? textList(group['certSANs']) : []),
    ];
    const manifests = [
      ...textList(node['extraManifests']),
      ...(inherits('overrideExtraManifests', 'extraManifests') ? textList(group['extraManifests']) : []),
    ];
    const machineFiles = await this.#patches.contents(
      own['machineFiles'] ?? group['machineFiles'],
      `${place}.machineFiles`,
      'content',
    );

    return {
      index,
      hostname: requiredText(node, 'hostname', `${this.#source.file}, ${place},`),
      addresses: (asText(node['ipAddress']) ?? '').split(',').map((text) => text.trim()),
      isControlPlane: node['controlPlane'] === true,
      values: { ...group, ...own, certSANs, machineFiles },
      groupPatches: inherits('overridePatches', 'patches')
        ? await this.#patches.patches(group['patches'], `${groupName}.patches`)
        : [],
      patches: await this.#patches.patches(node['patches'], `${place}.patches`),
      extraManifests: await this.#patches.manifests(manifests, `${place}.extraManifests`),
    };
  }

  /** Like talhelper, picks the last candidate file that exists. */
  async secretsFile(): Promise<string | undefined> {
    let last: string | undefined;
    for (const file of this.#source.secretFiles ?? SECRET_FILES) if (await this.#source.has(file)) last = file;
    const text = last === undefined ? undefined : (await this.#source.read(last, true))?.text;

    if (last !== undefined && text !== undefined && /\$\{\w+\}/.test(text))
      this.#notes.push({
        kind: 'check',
        place: last,
        what: 'its variables',
        reason:
          'Ichor reads these variables from the environment, as talhelper does; with an encrypted talenv file, run `sops exec-env talenv.sops.yaml "ichor plan"`',
      });

    return last;
  }

  /** Returns the map as talhelper reads it, and reports each key that talhelper ignores. */
  withKnownKeys(map: PlainMap, place: string, keys: readonly string[]): PlainMap {
    const foreign = foreignFields(map);
    for (const path of [...Object.keys(map).flatMap((key) => (keys.includes(key) ? [] : [[key]])), ...foreign]) {
      const key = String(path.at(-1));
      this.#notes.push({
        kind: 'lost',
        place: `${this.#source.file}: ${[place, pathText(path)].filter((part) => part !== '').join('.')}`,
        what: `\`${key}\``,
        reason: `talhelper does not know this key and ignores it${FORMER_KEYS[key] === undefined ? '' : `: ${FORMER_KEYS[key]}`}`,
      });
    }

    return foreign.reduce<PlainMap>((rest, path) => recordOf(withoutField(rest, path)), map);
  }

  /** Returns Talos' default Kubernetes version, for a project that sets none. talhelper 2 allowed that, but talhelper 3 rejects it. */
  defaultKubernetes(talos: string): string {
    const range = kubernetesRange(talos);
    const version = range.default ?? `${range.newest}.0`;
    this.#notes.push({
      kind: 'check',
      place: `${this.#source.file}: kubernetesVersion`,
      what: version,
      reason: 'talhelper 3 requires this key. The Talos default was used: set the version that the cluster runs',
    });

    return version;
  }
}

/** True for Go zero values, for which a node inherits its group's value. */
function isZero(value: unknown): boolean {
  return value === null || value === undefined || value === '' || value === false || value === 0;
}

function baseName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

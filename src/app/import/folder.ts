/** Reads a folder of machine configs, and suggests the right importer for other kinds of project. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { readTextFile } from '../../base/text-file.ts';
import { classifyFiles, type MachineConfig, type ConfigFile } from '../../spec/import/machine-configs.ts';
import type { ImportNote } from '../../spec/import/note.ts';
import type { PatchFile } from '../../spec/import/patch-files.ts';
import { schematicEntries } from './schematics.ts';
import { FROM_NODES } from '../../spec/other-file.ts';
import { wayInFrom, expectFile } from '../project/other-files.ts';

export interface ConfigsFolder {
  readonly configs: readonly MachineConfig[];
  readonly patchFiles: readonly PatchFile[];
  readonly sources: readonly ConfigFile[];
  readonly schematicTexts: readonly string[];
  readonly notes: readonly ImportNote[];
}

/** `named` is a folder or config, as the user typed it. `home` is the cluster file's folder. */
export function readConfigsFolder(
  cwd: string,
  { named, home }: { readonly named: string; readonly home: string },
): ConfigsFolder {
  const path = resolve(cwd, named);
  if (!existsSync(path)) throw new IchorError('not-found', `${named} does not exist`);

  const isFolder = statSync(path).isDirectory();
  const folder = isFolder ? path : dirname(path);
  const names = isFolder ? ['', 'patches'].flatMap((inner) => yamlFiles(folder, inner)) : [basename(path)];
  const files = names.map((file) => ({ file, text: readTextFile(join(folder, file), file) }));
  const { configs, patches, others, unreadable } = classifyFiles(files);

  // Fail on an unreadable config, since skipping it would drop a node.
  const broken = unreadable.find(({ file }) => files.some((one) => one.file === file && /^\s+token:/m.test(one.text)));
  if (configs.length === 0 || broken !== undefined) {
    const first = broken ?? unreadable[0];
    const message =
      first === undefined
        ? `there is no machine config in ${named}`
        : `${first.file} is not a machine config: ${first.why}`;
    throw new IchorError(first === undefined ? 'not-found' : 'invalid-input', message, {
      hint:
        (broken === undefined ? suggestImporter(cwd, isFolder ? named : dirname(named)) : undefined) ??
        `A complete config has \`machine.type\` and the cluster endpoint. ${FROM_NODES}`,
    });
  }

  // A config with encrypted values parses, but cannot be used.
  const encrypted = configs.filter(({ file }) => files.some((one) => one.file === file && one.text.includes('ENC[')));
  for (const { file } of encrypted)
    expectFile(cwd, isFolder ? join(named, file) : named, {
      what: 'a plain machine config',
      kinds: ['controlplane', 'worker'],
    });

  if (configs.every(({ role }) => role === 'worker'))
    throw new IchorError('invalid-input', `none of the configs in ${named} is for a control plane`, {
      hint: suggestImporter(cwd, named) ?? FROM_NODES,
    });

  const schematics = files.filter(
    ({ file, text }) =>
      others.includes(file) && /^(customization|overlay):/m.test(text) && schematicEntries(text).length > 0,
  );
  const lost = (place: string, reason: string): ImportNote => ({ kind: 'lost', place, what: 'the file', reason });

  return {
    configs,
    sources: files,
    patchFiles: patches.map(({ file, text }) => ({ name: file, text, path: relative(home, join(folder, file)) })),
    schematicTexts: schematics.map(({ text }) => text),
    notes: [
      ...others
        .filter((name) => !schematics.some(({ file }) => file === name))
        .map((file) => lost(file, 'the file is neither a machine config nor a config patch')),
      ...unreadable.map(({ file, why }) => lost(file, why)),
    ],
  };
}

function yamlFiles(folder: string, inner: string): readonly string[] {
  if (!existsSync(join(folder, inner))) return [];
  return readdirSync(join(folder, inner), { withFileTypes: true })
    .filter((entry) => !entry.isDirectory() && /\.ya?ml$/.test(entry.name) && !entry.name.startsWith('.'))
    .map(({ name }) => (inner === '' ? name : `${inner}/${name}`))
    .toSorted();
}

const PROJECTS: readonly { readonly file: RegExp; readonly importer?: string; readonly what: string }[] = [
  { file: /^talconfig\.ya?ml$/, importer: 'talhelper', what: 'a talhelper project' },
  { file: /^topf\.ya?ml$/, importer: 'topf', what: 'a topf project' },
  { file: /^groups$/, importer: 'matchbox', what: 'the data directory of matchbox' },
  { file: /^Chart\.yaml$/, what: 'a talm project, whose templates need talm' },
  { file: /\.tf$/, what: 'a Terraform or OpenTofu project' },
  { file: /\.(j2|tmpl|tpl|tftpl)$/, what: 'a templated project, which only its own tools can render' },
];

/** Suggests another way to import a folder that an importer cannot read. Undefined if the project type is unknown. */
export function suggestImporter(cwd: string, named: string): string | undefined {
  const folder = resolve(cwd, named);
  const names = existsSync(folder) && statSync(folder).isDirectory() ? readdirSync(folder) : [];
  const found = PROJECTS.find((project) => names.some((name) => project.file.test(name)));
  if (found?.importer !== undefined) return `This is ${found.what}. Use \`ichor import ${found.importer}\`.`;
  const wayIn = wayInFrom(cwd, named);
  return found === undefined ? wayIn : `This is ${found.what}. ${wayIn ?? FROM_NODES}`;
}

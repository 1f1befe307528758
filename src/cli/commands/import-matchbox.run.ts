import { existsSync, readdirSync, statSync } from 'node:fs';
import { join, normalize, resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { suggestImporter } from '../../app/import/folder.ts';
import { readTextFile } from '../../base/text-file.ts';
import { classifyFiles, type ConfigFile, type MachineConfig } from '../../spec/import/machine-configs.ts';
import {
  bootArgumentNotes,
  configFileOf,
  draftMachines,
  factsOf,
  readMatchbox,
  type MatchboxMachine,
} from '../../spec/import/matchbox.ts';
import type { ImportNote } from '../../spec/import/note.ts';
import type { IchorContext } from '../context.ts';
import { VERSIONS_UNVERIFIED_NOTE, writeImport } from './import-configs.run.ts';
import { endImport, reportDraft } from './import-output.ts';
import type { ImportConfigsFlags } from './import.ts';
import { FROM_NODES } from '../../spec/other-file.ts';
import { expectFile } from '../../app/project/other-files.ts';
import { refuseExisting } from './import-target.ts';

export async function runImportMatchbox(this: IchorContext, flags: ImportConfigsFlags, path: string): Promise<void> {
  expectFile(this.cwd, path, { what: 'a matchbox data directory', kinds: [] });
  const folder = resolve(this.cwd, path);
  if (!existsSync(join(folder, 'groups')) || !statSync(join(folder, 'groups')).isDirectory())
    throw new IchorError('not-found', `${path} is not a matchbox data directory: it has no groups/`, {
      hint: suggestImporter(this.cwd, path) ?? 'Specify the directory that matchbox uses as -data-path.',
    });

  const files = ['groups', 'profiles'].flatMap((name) => jsonFiles(folder, name));
  refuseExisting(this, flags, files);
  const read = readMatchbox(files);
  const found = new Map(read.machines.map((machine) => [machine, configOf(folder, machine)]));
  const configs = [...found.values()].filter((config) => config !== undefined);
  if (!configs.some(({ role }) => role === 'controlplane')) {
    const notCompared = `the profiles point to no control plane config. ${FROM_NODES}`;
    return reportDraft(this, flags, { ...draftMachines(read), secrets: read.secrets, notCompared });
  }

  const served = read.machines.filter((machine) => found.get(machine) !== undefined);
  const others = read.machines
    .filter((machine) => !served.includes(machine))
    .map(({ id }): ImportNote => ({
      kind: 'lost',
      place: `groups/${id}.json`,
      what: 'the machine',
      reason: 'the config that it boots with is not in this directory',
    }));
  const notes = [
    ...read.notes,
    ...others,
    ...bootArgumentNotes(served),
    ...servedConfigs(served.map(({ configPath = '' }) => configPath)),
    VERSIONS_UNVERIFIED_NOTE,
  ];
  const sources = [...new Set(served.map(({ configPath = '' }) => configPath))].map((file) => ({
    file,
    text: readTextFile(join(folder, file), file),
  }));
  endImport(
    await writeImport(this, flags, {
      configs,
      sources,
      source: 'the data directory of matchbox',
      secrets: read.secrets,
      notes,
    }),
  );
}

/** Warns once per config file that matchbox exposes the cluster's keys. */
function servedConfigs(paths: readonly string[]): readonly ImportNote[] {
  return [...new Set(paths)].map((place) => ({
    kind: 'check',
    place,
    what: 'a machine config',
    reason:
      'matchbox serves it to anyone, including the cluster’s keys. Remove it once Ichor manages the nodes, and rotate the secrets',
  }));
}

function configOf(folder: string, machine: MatchboxMachine): MachineConfig | undefined {
  const path = machine.configPath === undefined ? undefined : normalize(machine.configPath);
  if (path === undefined || path.startsWith('..') || !existsSync(join(folder, path))) return undefined;
  const [config] = classifyFiles([
    { file: configFileOf(machine), text: readTextFile(join(folder, path), path) },
  ]).configs;
  return config && { ...config, file: path, alias: config.file, facts: factsOf(machine) };
}

function jsonFiles(folder: string, name: string): readonly ConfigFile[] {
  if (!existsSync(join(folder, name))) return [];
  return readdirSync(join(folder, name))
    .filter((file) => file.endsWith('.json'))
    .toSorted()
    .map((file) => ({ file: `${name}/${file}`, text: readTextFile(join(folder, name, file), `${name}/${file}`) }));
}

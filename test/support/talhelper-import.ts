/** Imports a talhelper project of the fixtures and renders the result, without the command line. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { plannedInstaller } from '../../src/app/import/planned-installer.ts';
import { importedImageKeys } from '../../src/app/import/image-keys.ts';
import { VANILLA_SCHEMATIC_ID } from '../../src/talos/schematic/schematic.ts';
import { loadConfigured } from '../../src/render/configured.ts';
import { withoutNewPin } from '../../src/app/import/without-pin.ts';
import { renderAll } from '../../src/observe/machine-config/render-nodes.ts';
import { parseBundle } from '../../src/secrets/bundle.ts';
import { configDifferences, type ConfigDifference } from '../../src/spec/import/differences.ts';
import { resolvedVariables } from '../../src/spec/import/secret-variables.ts';
import { migrateToDocuments } from '../../src/spec/import/talhelper/early-documents.ts';
import { importTalhelper, type ImportTools, type TalhelperImport } from '../../src/spec/import/talhelper/import.ts';
import { renderAsTalhelper } from '../../src/spec/import/talhelper/made.ts';
import { readProject, type Project } from '../../src/spec/import/talhelper/project.ts';
import type { Finding } from '../../src/spec/finding.ts';
import type { Cluster } from '../../src/spec/model.ts';

export const PROJECTS = resolve('test/fixtures/talhelper');
export const BUNDLE_FILE = resolve('test/fixtures/secrets/a-contract-1.11.yaml');
export const bundle = parseBundle(readFileSync(BUNDLE_FILE, 'utf8'), BUNDLE_FILE);

export function projectNames(): readonly string[] {
  return readdirSync(PROJECTS, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name);
}

export interface ImportedProject {
  readonly project: Project;
  readonly imported: TalhelperImport;
  readonly cluster: Cluster | undefined;
  readonly findings: readonly Finding[];
}

/** `texts` replace files of the project. */
export async function importProject(
  name: string,
  texts: Readonly<Record<string, string>> = {},
): Promise<ImportedProject> {
  const folder = join(PROJECTS, name);
  const readFile = (path: string): string | undefined => {
    const full = resolve(folder, path);
    return texts[path] ?? (existsSync(full) ? readFileSync(full, 'utf8') : undefined);
  };
  const project = await readProject({
    file: 'talconfig.yaml',
    env: {},
    read: async (path) => {
      const text = readFile(path);
      return text === undefined ? undefined : { text, isSecret: false };
    },
    has: async (path) => readFile(path) !== undefined,
  });
  const imported = importTalhelper(project, tools);
  const loaded = await loadConfigured({
    path: 'cluster.yaml',
    readFile: (path) => (path === 'cluster.yaml' ? imported.text : readFile(path)),
  });

  return { project, imported, cluster: loaded.cluster, findings: loaded.findings };
}

/** What the imported file renders to, against what talhelper makes. */
export function differencesOf({ project, imported, cluster }: ImportedProject): readonly ConfigDifference[] {
  if (cluster === undefined) throw new Error('the imported file cannot be loaded');

  const rendered = renderAll(cluster, { bundle, features: [resolvedVariables(imported.variables)] });

  return imported.nodes.flatMap(({ name, source }) => {
    const original = renderAsTalhelper(project, source, bundle);
    const own = rendered.get(name);

    return configDifferences(
      name,
      migrateToDocuments(original, project.talos),
      migrateToDocuments(own === undefined ? [] : withoutNewPin(own, original), project.talos),
    );
  });
}

const tools: ImportTools = {
  bundle,
  relocated: (path) => path,
  installerOf: plannedInstaller,
  imageOf: (machine) => importedImageKeys(machine, new Map([[VANILLA_SCHEMATIC_ID, {}]])),
};

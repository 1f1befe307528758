/** The folder of a checkout's one cluster: cluster file, secrets, client configs, consoles, and a record of where its processes are. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { stringify } from 'yaml';
import { buildReal } from '../../support/real.ts';
import type { Cgroup } from './cgroups.ts';
import type { HostSettings } from './host-settings.ts';
import { writeFiles } from './parts.ts';
import type { TalosVersion } from './versions.ts';
import type { Controllers, VmKind } from './site.ts';
import { talosProgram } from './talos-programs.ts';

export const FOLDER: string = resolve('tmp/talos');

/** What another process needs to use the cluster, or to clean up after it. */
export interface ClusterRecord {
  readonly cgroup: Cgroup;
  /** For nodes that have not run yet. */
  readonly talos: TalosVersion;
  readonly hasControllers: Controllers;
  readonly hasCilium: boolean;
  readonly vm: VmKind;
  readonly hostSettings: HostSettings;
}

const RECORD = join(FOLDER, 'record.json');

export function readRecord(): ClusterRecord | undefined {
  return existsSync(RECORD) ? JSON.parse(readFileSync(RECORD, 'utf8')) : undefined;
}

export function removeRecord(): void {
  rmSync(RECORD, { force: true });
}

/** Replaces the folder of an earlier cluster. */
export async function createFolder(record: ClusterRecord, file: object): Promise<void> {
  rmSync(FOLDER, { recursive: true, force: true });
  writeFiles(FOLDER, {
    memory: 'folder',
    home: 'folder',
    nodes: 'folder',
    'cluster.yaml': { text: stringify(file) },
    'bin/ichor': { script: `exec '${process.execPath}' '${builtIchor()}' "$@"` },
    'bin/talosctl': { link: await talosProgram('talosctl', record.talos) },
    'bin/etcd': { link: await talosProgram('etcd', record.talos) },
    'bin/kubectl': { link: await buildReal('kubectl') },
    'bin/registry': { link: await buildReal('node-parts') },
  });
  writeFileSync(RECORD, JSON.stringify(record));
}

/** For commands: nothing of the user's own clusters, proxies or keys. */
export function commandEnvironment(): Readonly<Record<string, string>> {
  return {
    PATH: `${join(FOLDER, 'bin')}:${process.env['PATH'] ?? ''}:/usr/sbin:/sbin`,
    HOME: join(FOLDER, 'home'),
    TALOSCONFIG: join(FOLDER, 'talosconfig'),
    KUBECONFIG: join(FOLDER, 'kubeconfig'),
    TERM: process.env['TERM'] ?? 'dumb',
  };
}

/** The command line of this checkout; built anew when a source is newer than it. */
export function builtIchor(): string {
  const given = process.env['ICHOR_E2E_CLI'];
  if (given !== undefined) return given;

  const program = resolve('dist/talos/main.cjs');
  const builtAt = statSync(program, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const sources = readdirSync('src', { recursive: true, encoding: 'utf8' });
  if (sources.some((path) => statSync(join('src', path)).mtimeMs > builtAt))
    execFileSync(process.execPath, ['tools/build.ts', '--cli', '--out', 'talos']);

  return program;
}

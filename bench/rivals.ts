/** The tools that rendering is compared with. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { buildReal } from '../test/support/real.ts';
import { NEWEST_RELEASE, TALHELPER_RELEASE, type BenchCluster, type Release } from './clusters.ts';
import { ichor, run, type Program } from './process.ts';

export interface Rival {
  readonly name: 'topf' | 'talhelper';
  readonly release: Release;
  /** Writes the machine configs to `theirs`, without using the network. */
  readonly render: Program;
}

/** Undefined unless ICHOR_BENCH_TOPF has the path of topf. */
export function givenTopf(): Rival | undefined {
  const path = process.env['ICHOR_BENCH_TOPF'];
  if (path === undefined) return undefined;

  const render = { command: resolve(path), args: ['render', '--output', 'theirs'] };
  return { name: 'topf', release: NEWEST_RELEASE, render };
}

export async function buildTalhelper(...flags: readonly string[]): Promise<Rival> {
  const genconfig = 'genconfig -c talconfig.yaml -s secrets.yaml -o theirs --offline-mode'.split(' ');
  const render = { command: await buildReal('talhelper-3.1.16'), args: [...genconfig, ...flags] };

  return { name: 'talhelper', release: TALHELPER_RELEASE, render };
}

/** Writes the same cluster for Ichor and for the rival, with one secrets bundle for both. */
export function writeProjects(folder: string, cluster: BenchCluster, size: number, rival?: Rival): void {
  const files = { 'cluster.yaml': cluster.ichor(size, rival?.release), ...(rival && cluster[rival.name](size)) };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }

  run(ichor('secrets', 'generate', '--plaintext', '-o', 'secrets.yaml'), folder);
}

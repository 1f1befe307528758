/** The previous release, beside which edits are measured. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { ClusterFile } from '../test/talos/cluster/site.ts';

export const BASELINE = { version: '0.9.0', commit: 'e78223a4' };

/** Lets the file choose the nodes' addresses, so that both releases render the same configs. Otherwise only the newer one pins them. */
export function withSameAddresses(file: ClusterFile): ClusterFile {
  const subnets = [file.network['subnet']];
  const patches = [{ cluster: { etcd: { advertisedSubnets: subnets } } }];
  const nodes = Object.entries(file.nodes).map(([name, node]) => [
    name,
    node['role'] === 'worker' ? node : { ...node, patches },
  ]);

  return {
    ...file,
    nodes: Object.fromEntries(nodes),
    patches: [...(file.patches ?? []), { machine: { kubelet: { nodeIP: { validSubnets: subnets } } } }],
  };
}

/** Builds the baseline from this repository's history, once. Returns the words that start it. */
export function buildBaseline(): readonly string[] {
  const folder = resolve('tmp', `ichor-${BASELINE.version}`);
  const program = join(folder, 'dist/cli/main.cjs');

  if (!existsSync(program)) {
    mkdirSync(folder, { recursive: true });
    execFileSync('sh', ['-c', `git archive ${BASELINE.commit} | tar -x -C "$0"`, folder]);
    execFileSync('npm', ['ci', '--ignore-scripts'], { cwd: folder });
    execFileSync(process.execPath, ['tools/build.js', '--cli'], { cwd: folder });
  }

  return [process.execPath, program];
}

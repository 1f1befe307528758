import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { etcdFlags } from '../../src/catalog/etcd-flags.ts';
import { real } from '../support/real.ts';

for (const [minor, program] of [
  ['3.6', real('etcd-of-talos-1.13.9')],
  ['3.7', real('etcd-of-talos-1.14.1')],
] as const)
  test.skipIf(program === undefined)(`the list of flags agrees with etcd ${minor}`, () => {
    const run = (...args: string[]): string =>
      spawnSync(program ?? '', args, { encoding: 'utf8', timeout: 10_000 }).output.join('');
    const listed = etcdFlags(minor) ?? [];

    // The help is written by hand, and names flags that are gone.
    const documented = run('--help').match(/(?<=^ +--)[a-z0-9-]+/gm) ?? [];

    // The last flag keeps etcd from starting.
    const accepted = [...new Set([...listed, ...documented])].filter(
      (flag) => !run(`--${flag}=1`, '--no-such-flag').includes(`not defined: -${flag}\n`),
    );

    expect(accepted).toEqual(listed);
  });

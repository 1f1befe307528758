/** A full disk under files that people own: the old content stays whole, and the command says what is wrong. */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';
import { generateIdentity } from '../../src/secrets/age.ts';
import { PROGRAM, Sandbox, startSimulator } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';
import { needs } from '../support/needs.ts';

/** As root, or where users may mount a file system of their own. */
const canMount = spawnSync('unshare', ['-rm', 'mount', '-t', 'tmpfs', 'tmpfs', '/tmp']).status === 0;

describe.runIf(needs(canMount, 'needs a mount namespace: run as root, or allow unprivileged user namespaces'))(
  'on a full disk',
  () => {
    const sandbox = new Sandbox();
    afterAll(() => sandbox.remove());

    /** Copies the files to a disk of 256 kB, fills it, runs the command there, and gives back what the first file holds then. */
    function runOnFullDisk(
      files: readonly string[],
      words: readonly string[],
      input = '',
    ): { code: number | null; said: string; kept: string } {
      const script = `
      mkdir -p disk && mount -t tmpfs -o size=256k tmpfs disk && cp ${files.join(' ')} disk/ && cd disk || exit 99
      head -c 1000000 /dev/zero > filler 2>/dev/null
      "$0" "$@" > ../said 2>&1; code=$?
      cp ${files[0]} ../kept; exit $code`;
      const { status } = spawnSync('unshare', ['-rm', 'sh', '-c', script, process.execPath, PROGRAM, ...words], {
        cwd: sandbox.folder,
        env: sandbox.env,
        input,
      });
      const read = (name: string): string => readFileSync(sandbox.path(name), 'utf8');

      return { code: status, said: read('said'), kept: read('kept') };
    }

    it('a page of instructions that is added to leaves the file as it was', () => {
      const own = 'My own rules.\n'.repeat(200);
      writeFileSync(sandbox.path('AGENTS.md'), own);
      writeFileSync(sandbox.path('cluster.yaml'), homeCluster({ controlPlanes: 1 }));

      const { code, said, kept } = runOnFullDisk(
        ['AGENTS.md', 'cluster.yaml'],
        ['export', 'instructions', '--to', 'AGENTS.md', '--append'],
      );

      expect([code, kept]).toEqual([1, own]);
      expect(said).toContain('no space is left there');
    });

    it('a lease that was found leaves the cluster file as it was', async () => {
      const file = `${homeCluster({ controlPlanes: 1, workers: 1 })}${'# about the cellar\n'.repeat(200)}`;
      const leased = file.replace(/^( +w-1:.*?)address: [^,}]+/m, '$1address: dhcp');
      expect(leased).not.toBe(file);

      writeFileSync(sandbox.path('cluster.yaml'), leased);
      const simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60 });

      try {
        const look = async (): Promise<string> =>
          (await sandbox.run(['discover', '--write', '--dry-run', '--world', simulator.world])).stdout;
        for (let count = 0; count < 40 && !(await look()).includes('reserved'); count += 1);

        const { code, said, kept } = runOnFullDisk(
          ['cluster.yaml'],
          ['discover', '--write', '--world', simulator.world],
        );

        expect([code, kept]).toEqual([1, leased]);
        expect(said).toContain('no space is left there');
      } finally {
        await simulator.stop();
      }
    });

    it('a value that is set leaves the encrypted file as it was', async () => {
      const { identity, recipient } = await generateIdentity();
      writeFileSync(sandbox.path('keys.yaml'), `old: ${'value '.repeat(500)}\n`);
      sandbox.env['SOPS_AGE_KEY'] = identity;
      await sandbox.run(['secrets', 'encrypt', 'keys.yaml', '--age', recipient]);
      const encrypted = readFileSync(sandbox.path('keys.yaml'), 'utf8');

      const { code, said, kept } = runOnFullDisk(
        ['keys.yaml'],
        ['secrets', 'set', 'keys.yaml', 'tailscale.authKey'],
        'tskey-x',
      );

      expect([code, kept]).toEqual([1, encrypted]);
      expect(said).toContain('no space is left there');
      expect(said).not.toContain('tskey-x');
    });
  },
);

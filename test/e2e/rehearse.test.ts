/** `ichor rehearse` on an example of the repository: one command, over sockets, and nothing of it is left. */
import { mkdirSync, readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox, type CliResult } from '../support/cli.ts';

const EXAMPLE = fileURLToPath(new URL('../../examples/1-ryzen/cluster.yaml', import.meta.url));

/** An event of the run; the last line is the status. */
interface Line {
  readonly kind: string;
  readonly evidence?: string;
  readonly conditions?: readonly { readonly evidence: readonly string[] }[];
  readonly observation?: {
    readonly nodes: readonly { readonly facts: { readonly volumes: { readonly value: readonly unknown[] } } }[];
  };
}

describe('rehearse', () => {
  const sandbox = new Sandbox();
  mkdirSync(sandbox.path('home'));
  afterAll(() => sandbox.remove());

  let result: CliResult;
  let lines: readonly Line[] = [];
  beforeAll(async () => {
    result = await sandbox.run(['rehearse', EXAMPLE, '--output', 'json', '--speed', '60']);
    lines = result.stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
  });

  it('brings an example up, says first and last that it was simulated, and leaves nothing behind', () => {
    expect(result.code, result.stderr).toBe(0);
    expect(result.stderr.trimStart()).toMatch(/^(warning.*\n|.*\n)*?SIMULATED: /);
    expect(result.stderr).toContain('That was SIMULATED');
    expect(lines.at(-1)?.kind).toBe('status');
    expect(lines.filter(({ kind }) => kind === 'run-finished')).toHaveLength(1);
    expect(readdirSync(sandbox.folder)).toEqual(['home']);
    expect(readdirSync(sandbox.path('home'))).toEqual([]);
  });

  it('steps end when the node was seen to run from its disk and to be Ready', () => {
    const done = lines.flatMap(({ kind, evidence }) => (kind === 'step-done' ? [evidence] : []));

    expect(done).toEqual(
      expect.arrayContaining([
        expect.stringContaining('left maintenance'),
        expect.stringContaining('booting from /dev/nvme0n1'),
        expect.stringMatching(/Ready/),
      ]),
    );
  });

  it('the node has the extensions and the kernel arguments of its schematic', () => {
    const evidence = lines.at(-1)?.conditions?.flatMap((condition) => condition.evidence) ?? [];

    expect(evidence).toContainEqual(
      expect.stringMatching(/: amd-ucode [\d.]+, amdgpu [\d.]+, kata-containers [\d.]+, tailscale [\d.]+; schematic/),
    );
    for (const argument of ['amd_iommu=off', 'amdgpu.gttsize=131072', 'ttm.pages_limit=33554432'])
      expect(evidence).toContainEqual(expect.stringContaining(`the running command line has ${argument}`));
  });

  it('the volumes are mounted under their names, the one of a fixed size with that size', () => {
    const [node] = lines.at(-1)?.observation?.nodes ?? [];

    expect(node?.facts.volumes.value).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ mountedAt: '/var/mnt/blockfile-scratch', phase: 'ready', sizeBytes: 500e9 }),
        expect.objectContaining({ mountedAt: '/var/mnt/local-path-provisioner', phase: 'ready' }),
      ]),
    );
  });

  it.each([[[]], [['--subnet', 'fd00:4::/64']]])(
    'brings up the file that `ichor init %j` writes, as it is: placeholders for disks, and machines of IPv6 alone',
    async (flags) => {
      const first = new Sandbox();
      await first.run(['init', '--control-planes', '1', ...flags]);

      const result = await first.run(['rehearse', 'cluster.yaml', '--speed', '60']);

      first.remove();
      expect(result.code, result.stderr).toBe(0);
      expect(result.stderr).toContain('done: homelab is up');
    },
  );

  it('stopped by Ctrl-C it leaves nothing behind either', async () => {
    const running = sandbox.start(['rehearse', EXAMPLE, '--speed', '60']);
    await running.waitFor('waiting for');
    running.process.kill('SIGINT');

    expect((await running.ended).code).toBe(130);
    expect(readdirSync(sandbox.folder)).toEqual(['home']);
  });
});

/** The answers of `ichor explain` without a cluster file. */
import { tmpdir } from 'node:os';
import { describe, expect, it } from 'vitest';
import { runInProcess } from '../../../test/support/cli-in-process.ts';

async function explain(term: string): Promise<string> {
  const { code, stdout, stderr } = await runInProcess(['explain', term], tmpdir());
  expect(code, stderr).toBe(0);
  return stdout;
}

it.each([
  ['Intel', 'intel', /Extensions: intel-ucode\./],
  ['AMD', 'amd', /Extensions: amd-ucode\./],
  ['AMD graphics', 'amd-gpu', /Extensions: amdgpu\b/],
  ['a network card', 'realtek-nic', /Extensions: realtek-firmware\./],
  ['the NPU of AMD', 'amd-npu', /No Talos extension .*cluster/],
  ['graphics that need an operator', 'amd-strix-halo', /Extensions: amdgpu, amd-ucode\.[^]*cluster: .*ROCm/],
  [
    'an extension and its versions',
    'siderolabs/iscsi-tools',
    /^siderolabs\/iscsi-tools \(extension\)\n.*\n +In Talos 1\.9/,
  ],
  ['what Longhorn needs', 'longhorn', /Extensions: iscsi-tools, util-linux-tools\./],
  ['what an extension is for', 'util-linux-tools', /\(extension\)\n +\S+/],
])('%s', async (_what, term, expected) => {
  expect(await explain(term)).toMatch(expected);
});

it('the answer for kata-firecracker gives the file paths and the limitations', async () => {
  const text = await explain('kata-firecracker');

  expect(text).toContain('/usr/local/bin/containerd-shim-kata-v2');
  expect(text).toContain('/usr/local/share/kata-containers/configuration.toml');
  expect(text).toContain('no official extension');
  expect(text).toContain('noexec');
  expect(text).toMatch(/containerd .* wait for user volumes/);
});

it.each(['tailscale', 'local-path', 'amd-gpu', 'iscsi-tools', 'console'])(
  'the answer for %s links to documentation',
  async (term) => {
    expect(await explain(term)).toMatch(/^ +https:\/\/\S+$/m);
  },
);

describe('kernel arguments', () => {
  it.each([
    ['initrd=initramfs.xz'],
    ['init_on_alloc=1'],
    ['init_on_free=1'],
    ['slab_nomerge'],
    ['pti=on'],
    ['console=ttyS0'],
    ['printk.devkmsg=on'],
    ['talos.platform=metal'],
    ['talos.config=http://h/c'],
  ])('%s', async (argument) => {
    expect(await explain(argument)).toMatch(/\(kernel argument\)\n +\S.{20}/);
  });
});

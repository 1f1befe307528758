/** A single node whose operator builds the installer, with Firecracker and the kernel arguments of its GPU. */
import { expect, test, onTestFinished } from 'vitest';
import type { ImageContent } from '../../../../src/sim/machine/turn.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { writeFileSync } from 'node:fs';
import { CommandFolder } from '../../../support/cli-in-process.ts';

const [FIRST = '', SECOND = ''] = ['a', 'b'].map((digit) => `registry.lan/firecracker@sha256:${digit.repeat(64)}`);
const CONFIG = '/usr/local/share/kata-containers/configuration.toml';
const BINARY = { '/usr/local/bin/firecracker': '' };
/** Its extension replaces Kata's stock configuration. The file names neither that extension nor glibc. */
const BUILT: ImageContent = {
  talos: 'v1.12.1',
  extensions: ['amd-ucode', 'amdgpu', 'firecracker', 'glibc', 'kata-containers'],
  kernelArgs: ['amd_iommu=off', 'amdgpu.gttsize=131072', 'ttm.pages_limit=33554432'],
  files: { ...BINARY, [CONFIG]: '[hypervisor.firecracker]\n' },
};
const FILE = `ichor: 1
name: ryzen
endpoint: https://10.0.4.101:6443
talos: v1.12.1
kubernetes: v1.35.0
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
scheduling: true
hardware: [amd-strix-halo]
image: { installer: "${FIRST}" }
features: { kata-firecracker: { install: true, config: ${CONFIG} } }
nodes:
  ryzen: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
`;
const confirmed = ['reboot:ryzen'];

async function worldWith(content: ImageContent, text = FILE): Promise<OperatorWorld> {
  const world = await operatorWorld(text, { confirmed });
  world.images.set(FIRST, content);
  return world;
}

async function expectKataRuns(world: OperatorWorld): Promise<void> {
  const result = await world.apply();
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  const { conditions } = await world.status();
  expect(conditions).toContainEqual(expect.objectContaining({ name: 'feature-kata-firecracker', state: 'succeeded' }));
}

test('it comes up, refuses a new version with the old digest, and upgrades with a new one', async () => {
  const world = await worldWith(BUILT);
  await expectKataRuns(world);
  const raised = FILE.replace('v1.12.1', 'v1.13.5');

  const { plan } = await (await operatorWorld(raised, { inside: world, confirmed })).plan();
  expect(plan.findings).toContainEqual(expect.objectContaining({ rule: 'installer-stale', severity: 'error' }));
  expect(plan.steps).toEqual([]);

  const forced = await operatorWorld(raised, { inside: world, confirmed: ['install:ryzen'] });
  expect((await forced.plan()).plan.steps.map(({ id }) => id)).toContain('upgrade/ryzen');

  const next = await operatorWorld(raised.replace(FIRST, SECOND), { inside: world, confirmed });
  next.images.set(SECOND, { ...BUILT, talos: 'v1.13.5' });
  expect((await next.plan()).plan.findings.map(({ rule }) => rule)).toContain('installer-arguments');
  await expectKataRuns(next);
});

test('a rehearsal assumes the installer, and takes a configuration below /var from the patch', async () => {
  const patch =
    'patches: [{ machine: { files: [{ path: /var/fc.toml, op: create, permissions: 0o644, content: "[hypervisor.firecracker]" }] } }]\n';

  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  writeFileSync(folder.path('cluster.yaml'), FILE.replace(CONFIG, '/var/fc.toml') + patch);

  const { code, stdout, stderr } = await folder.run(['rehearse', '--output', 'json']);

  expect(code, stderr).toBe(0);
  expect(stdout).toMatch(/"step-done".*try-addon.kata-firecracker|try-addon.kata-firecracker.*"step-done"/);
  expect(stderr).toContain('your own installer (assumed');
});

test.each([
  ['configuration-fc.toml does not exist', BUILT, FILE.replace(`, config: ${CONFIG}`, '')],
  ['configuration.toml has no [hypervisor.firecracker]', { ...BUILT, files: BINARY }, FILE],
  ['lacks these kernel arguments', { ...BUILT, kernelArgs: [] }, FILE],
])('the plan says "%s", and reboots nothing for it', async (text, content, file) => {
  const world = await worldWith(content, file);
  await world.apply();

  const { steps, findings, differences } = (await world.plan()).plan;

  expect([...findings.map(({ message }) => message), ...differences.map(({ why }) => why)].join()).toContain(text);
  expect(steps).toEqual([]);
});

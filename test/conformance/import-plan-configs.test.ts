/** What talosctl, matchbox and Terraform have set up goes on as it is: the plan of the imported file is empty. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { pendingDifferences, type Plan } from '../../src/lifecycle/core/plan/plan.ts';
import { generateConfig } from '../../src/talos/generate/generate.ts';
import { runInProcess } from '../support/cli-in-process.ts';
import { activeText, operatorWorld, type OperatorWorld } from '../support/example-world.ts';
import { bundle } from '../support/talhelper-import.ts';
import { importRunning } from '../support/imported-life.ts';

const TALOS = 'v1.13.9';
const MACHINES = [
  { name: 'cp-1', type: 'controlplane', ip: '10.0.4.11', mac: 'bc:24:11:00:01:01' },
  { name: 'w-1', type: 'worker', ip: '10.0.4.21', mac: 'bc:24:11:00:01:02' },
] as const;

function patchesFor(name: string, ip: string): readonly string[] {
  const links = `{ interface: eno1, addresses: [${ip}/24], routes: [{ network: 0.0.0.0/0, gateway: 10.0.4.1 }] }`;
  return [
    `machine: { network: { interfaces: [${links}], nameservers: [10.0.4.1] } }`,
    'machine: { sysctls: { vm.max_map_count: "262144" }, kubelet: { extraArgs: { rotate-server-certificates: "true" } } }',
    // These machines boot a UKI, so their kernels lack the argument.
    'machine: { install: { extraKernelArgs: [reboot=k], grubUseUKICmdline: false } }',
    // Other than Talos' defaults, and no other importer may take them back either.
    'machine: { kubelet: { defaultRuntimeSeccompProfileEnabled: false }, features: { hostDNS: { forwardKubeDNSToHost: false } } }',
    'cluster: { allowSchedulingOnControlPlanes: true, network: { podSubnets: [10.42.0.0/16], serviceSubnets: [10.43.0.0/16] } }',
    `apiVersion: v1alpha1\nkind: HostnameConfig\nauto: off\nhostname: ${name}`,
  ];
}

/** As `talosctl gen config --config-patch` makes them, one a machine. */
const configs = new Map(
  MACHINES.map(({ name, type, ip }) => {
    const options = { installDisk: '/dev/sda', installImage: `ghcr.io/siderolabs/installer:${TALOS}` };
    const made = generateConfig({
      clusterName: 'home',
      endpoint: 'https://10.0.4.11:6443',
      bundle,
      talos: TALOS,
      kubernetes: 'v1.36.1',
      options,
      patches: { all: patchesFor(name, ip) },
    });

    return [name, made[type]];
  }),
);

let folder = '';
let world: OperatorWorld;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ichor-import-plan-'));
  for (const [name, text] of configs) write(`configs/${name}.yaml`, text);

  for (const { name, mac } of MACHINES) {
    write(`data/groups/${name}.json`, { id: name, profile: name, selector: { mac } });
    const args = ['talos.platform=metal', `talos.config=http://10.0.4.2:8080/assets/${name}.yaml`];
    write(`data/profiles/${name}.json`, { id: name, boot: { kernel: `/assets/talos/${TALOS}/vmlinuz-amd64`, args } });
    write(`data/assets/${name}.yaml`, configs.get(name) ?? '');
  }

  // matchbox knows the cards of the machines, which the configs do not say. They are on already, without its help.
  const known = (await imported('matchbox', 'data')).replaceAll(/,? *boot: \{.*?\}/g, '');
  world = await operatorWorld(known, { bundle, configs, machine: (one) => ({ ...one, hasSystemdBoot: true }) });
  const run = await world.apply();
  expect(run.exit, run.message).toBe(0);
  await world.forgetApplied();
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function write(path: string, content: string | object): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), typeof content === 'string' ? content : JSON.stringify(content));
}

async function imported(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runInProcess(['import', ...args], folder);
  expect(code, stderr).toBe(0);
  return stdout;
}

async function plannedFor(text: string): Promise<unknown> {
  const { plan }: { readonly plan: Plan } = await (await operatorWorld(text, { inside: world })).plan();
  // The kernel argument that no kernel has is listed as found on the nodes, unless a kept patch has it.
  const differences = plan.differences
    .flatMap((one) => one.differences)
    .filter(({ path, wasFound }) => wasFound !== true || !/extraKernelArgs|grubUseUKI/.test(path));
  const errors = plan.findings.filter(({ severity }) => severity === 'error').map(({ message }) => message);

  return { steps: plan.steps.map(({ id, reason }) => [id, reason]), differences, errors };
}

const NOTHING = { steps: [], differences: [], errors: [] };

it('talosctl: configs in a folder', async () => {
  expect(await plannedFor(await imported('talosctl', 'configs'))).toEqual(NOTHING);
});

it('talosctl: the nodes get the endpoint’s port once the patch with the old URL is removed', async () => {
  for (const [name, text] of configs) write(`portless/${name}.yaml`, text.replaceAll('10.0.4.11:6443', '10.0.4.11'));

  const text = await imported('talosctl', 'portless');

  expect(
    await plannedFor(text.replace(/controlPlane:\s+endpoint: https:\/\/10\.0\.4\.11$/m, 'controlPlane: {}')),
  ).toEqual(NOTHING);
});

it('matchbox: groups, profiles, and the configs that they serve', async () => {
  expect(await plannedFor(await imported('matchbox', 'data'))).toEqual(NOTHING);
});

it('Terraform: what the provider has applied', async () => {
  const resources = MACHINES.map(({ name, ip }) => ({
    address: `talos_machine_configuration_apply.this["${name}"]`,
    mode: 'managed',
    type: 'talos_machine_configuration_apply',
    values: { node: ip, endpoint: ip, machine_configuration: configs.get(name) },
  }));
  write('state.json', { format_version: '1.0', values: { root_module: { resources } } });

  expect(await plannedFor(await imported('terraform', 'state.json'))).toEqual(NOTHING);
});

it('the running nodes give the same plan as their files', async () => {
  const { text, notes } = await importRunning(world);

  expect(await plannedFor(text)).toEqual(NOTHING);
  expect(notes).toContainEqual(expect.objectContaining({ kind: 'lost', what: 'extraKernelArgs reboot=k' }));
});

it('topf: the same patches as a project', async () => {
  const nodes = MACHINES.map(({ name, ip, type }) => ({
    host: name,
    ip,
    role: type === 'worker' ? type : 'control-plane',
  }));
  write('topf/topf.yaml', {
    clusterName: 'home',
    clusterEndpoint: 'https://10.0.4.11:6443',
    talosVersion: TALOS,
    kubernetesVersion: 'v1.36.1',
    nodes,
  });
  const patches = ['machine: { install: { disk: /dev/sda } }', ...patchesFor('{{ .Node.Host }}', '{{ .Node.IP }}')];
  write('topf/all/a.yaml.tpl', patches.join('\n---\n'));

  expect(await plannedFor(await imported('topf', 'topf'))).toEqual(NOTHING);
});

it('nodes.json: a list of machines does not say what is in their configs: that stays, and only what is made there later is drift', async () => {
  const row = ({ name, ip, mac }: (typeof MACHINES)[number]): object => ({
    name,
    address: `${ip}/24`,
    mac,
    disk: '/dev/sda',
  });
  write('nodes.json', {
    name: 'home',
    gateway: '10.0.4.1',
    talos: TALOS,
    kubernetes: 'v1.36.1',
    controlplanes: [row(MACHINES[0])],
    workers: [row(MACHINES[1])],
  });

  const text = await imported('nodes', 'nodes.json');
  const importedWorld = await operatorWorld(text, { inside: world });
  const before = await Promise.all(MACHINES.map(({ name }) => activeText(importedWorld, name)));

  const first = (await importedWorld.plan()).plan;
  const run = await importedWorld.apply();
  const after = await Promise.all(MACHINES.map(({ name }) => activeText(importedWorld, name)));
  const live = (after[1] ?? '').replace(/^( +)sysctls:\n/m, '$&$1    kernel.panic: "7"\n');
  await importedWorld.ask('w-1', (session) => session.applyConfiguration({ config: live, mode: 'no-reboot' }));
  const later = (await importedWorld.plan()).plan;

  expect({ steps: first.steps, pending: pendingDifferences(first) }).toEqual({ steps: [], pending: [] });
  expect(first.differences.flatMap(({ differences }) => differences.map(({ path }) => path))).toContain(
    'machine.sysctls.vm.max_map_count',
  );
  expect(run, run.message).toMatchObject({ exit: 0 });
  expect(after).toEqual(before);
  expect(pendingDifferences(later)).toMatchObject([
    { node: 'w-1', differences: [{ path: 'machine.sysctls.kernel.panic' }] },
  ]);
});

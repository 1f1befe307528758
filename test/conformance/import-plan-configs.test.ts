/** What talosctl, matchbox and Terraform have set up goes on as it is: the plan of the imported file is empty. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { pendingDifferences, type Plan } from '../../src/lifecycle/plan/plan.ts';
import { generateConfig } from '../../src/talos/generate/generate.ts';
import { runInProcess } from '../support/cli-in-process.ts';
import { activeText, operatorWorld, type OperatorWorld } from '../support/example-world.ts';
import { bundle } from '../support/talhelper-import.ts';

const TALOS = 'v1.13.9';
const MACHINES = [
  { name: 'cp-1', type: 'controlplane', ip: '10.0.4.11', mac: 'bc:24:11:00:01:01' },
  { name: 'w-1', type: 'worker', ip: '10.0.4.21', mac: 'bc:24:11:00:01:02' },
] as const;

/** As `talosctl gen config --config-patch` makes them, one a machine. */
const configs = new Map(
  MACHINES.map(({ name, type, ip }) => {
    const links = `{ interface: eno1, addresses: [${ip}/24], routes: [{ network: 0.0.0.0/0, gateway: 10.0.4.1 }] }`;
    const patches = [
      `machine: { network: { interfaces: [${links}], nameservers: [10.0.4.1] } }`,
      'machine: { sysctls: { vm.max_map_count: "262144" }, kubelet: { extraArgs: { rotate-server-certificates: "true" } } }',
      // Other than Talos' defaults, and no other importer may take them back either.
      'machine: { kubelet: { defaultRuntimeSeccompProfileEnabled: false }, features: { hostDNS: { forwardKubeDNSToHost: false } } }',
      'cluster: { allowSchedulingOnControlPlanes: true, network: { podSubnets: [10.42.0.0/16], serviceSubnets: [10.43.0.0/16] } }',
      `apiVersion: v1alpha1\nkind: HostnameConfig\nauto: off\nhostname: ${name}`,
    ];
    const options = { installDisk: '/dev/sda', installImage: `ghcr.io/siderolabs/installer:${TALOS}` };
    const made = generateConfig({
      clusterName: 'home',
      endpoint: 'https://10.0.4.11:6443',
      bundle,
      talos: TALOS,
      kubernetes: 'v1.36.1',
      options,
      patches: { all: patches },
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
  world = await operatorWorld(known, { bundle, configs });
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
  const errors = plan.findings.filter(({ severity }) => severity === 'error').map(({ message }) => message);
  return { steps: plan.steps.map(({ id, reason }) => [id, reason]), differences: plan.differences, errors };
}

const NOTHING = { steps: [], differences: [], errors: [] };

// @proves S3-3
it('talosctl: configs in a folder', async () => {
  expect(await plannedFor(await imported('talosctl', 'configs'))).toEqual(NOTHING);
});

it('talosctl: configs with something to mend, once the marked lines are right', async () => {
  for (const [name, text] of configs) {
    const marked = text
      .replaceAll('https://10.0.4.11:6443', 'https://10.0.4.11')
      .replace('disk: /dev/sda', 'disk: /dev/disk/by-label/TALOS');
    write(`marked/${name}.yaml`, marked);
  }

  const said = await runInProcess(['import', 'talosctl', 'marked', '--to', 'marked.yaml'], folder);
  const text = readFileSync(join(folder, 'marked.yaml'), 'utf8');
  const mended = text
    .replaceAll(/^ *# Fix:.*\n(?: *#.*\n)*/gm, '')
    .replace('endpoint: https://10.0.4.11', '$&:6443')
    .replaceAll('/dev/disk/by-label/TALOS', '/dev/sda');

  expect(said.code).toBe(1);
  expect(mended).not.toBe(text);
  expect(await plannedFor(mended)).toEqual(NOTHING);
});

// @proves S4-15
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

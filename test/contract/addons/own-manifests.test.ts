/** Manifests and saved Secrets beside the cluster file: checked, applied to simulated machines, and compared in a plan without secrets. */
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { addonsOfSimulation } from '../../../src/app/runs/addon-sources.ts';
import { jsonValue } from '../../../src/cli/output.ts';
import { readManifests } from '../../../src/kubernetes/addons/manifests.ts';
import { workerTaints } from '../../../src/observe/facts/node-keys.ts';
import { generateIdentity } from '../../../src/secrets/age.ts';
import { CommandFolder, silentContext } from '../../support/cli-in-process.ts';
import { loadSound } from '../../support/cluster-file.ts';
import { operatorWorld } from '../../support/example-world.ts';
import { homeOps } from '../../support/home-ops.ts';
import { probed } from '../../support/probed.ts';

const SPEC = `
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], cni: { manifests: [cni.yaml] } }
scheduling: true
labels: { node.kubernetes.io/exclude-from-external-load-balancers: null }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
keep: { secrets: [kube-system/sealing-key] }
`;

const CNI = `
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: own-agent }
spec:
  template:
    spec:
      containers: [{ name: agent, image: "agent:1" }]
      volumes: [{ name: cni, hostPath: { path: /etc/cni/net.d } }]
---
{ apiVersion: cilium.io/v2alpha1, kind: CiliumL2AnnouncementPolicy, metadata: { name: all } }
`;

const KEPT = `
apiVersion: v1
kind: List
items:
  - { apiVersion: v1, kind: Secret, metadata: { name: sealing-key, namespace: kube-system }, data: { key: cmVhbA== } }
`;

const folder = new CommandFolder();
writeFileSync(folder.path('cluster.yaml'), SPEC);
afterAll(() => folder.remove());

test.each([
  ['no YAML', 'kind: Secret\nstringData: { key: hunter2', 1, 'manifest-invalid'],
  ['no object', 'key: hunter2', 1, 'manifest-invalid'],
  ['without a name', '{ apiVersion: v1, kind: Secret, metadata: {} }', 1, 'has no metadata.name'],
  ['with an alias of nothing', 'a: *nowhere', 1, 'manifest-invalid'],
  ['empty', '# nothing\n', 0, 'manifest-empty'],
  ['sound', CNI, 0, 'no problems found'],
])('`ichor check` reads a manifest that is %s', async (_, text, code, words) => {
  writeFileSync(folder.path('cni.yaml'), text);

  const result = await folder.run(['check']);

  expect([result.code, result.stdout + result.stderr]).toEqual([code, expect.stringContaining(words)]);
  expect(result.stdout + result.stderr).not.toContain('hunter2');
});

test('simulated machines get the manifest and the saved Secrets, and an offline plan installs only what has changed since', async () => {
  const { identity, recipient } = await generateIdentity();
  writeFileSync(folder.path('cni.yaml'), CNI);
  writeFileSync(folder.path('kept.sops.yaml'), KEPT);
  const sealed = await folder.run(['secrets', 'encrypt', 'kept.sops.yaml', '--age', recipient]);
  expect(sealed.code, sealed.stderr).toBe(0);

  const files = { 'cni.yaml': CNI, 'kept.sops.yaml': readFileSync(folder.path('kept.sops.yaml'), 'utf8') };
  const { context } = silentContext(folder.path(), { SOPS_AGE_KEY: identity });
  const cluster = await loadSound({ 'cluster.yaml': SPEC, ...files });
  const addonSources = addonsOfSimulation(context, cluster, folder.path('world.json'));
  const world = await operatorWorld({ text: SPEC, files }, { addonSources });

  const result = await world.apply();

  const written = Object.values(world.simulation.world().clusters)[0]?.kubernetes.written ?? {};
  expect(result.exit, result.message).toBe(0);
  expect(Object.keys(written)).toContain('apps/v1 daemonsets kube-system own-agent');
  expect(written['v1 secrets kube-system sealing-key']).toHaveProperty(
    'data.key',
    Buffer.from('sample').toString('base64'),
  );

  const { observation } = await world.plan();
  const seen = await world.using(async (opened) => ({
    ...(await opened.redactedConfigs(context.signal)),
    addons: opened.seenAddons(observation),
  }));
  const offline = async (addons: unknown): Promise<{ plan: { steps: { id: string }[] }; notCompared: string[] }> => {
    const file = {
      v: 1,
      cluster: 'home',
      observation,
      taints: workerTaints(cluster),
      ...seen,
      addons,
    };
    writeFileSync(folder.path('seen.json'), JSON.stringify(file, jsonValue));

    return JSON.parse((await folder.run(['plan', '--offline', '--observation', 'seen.json', '-o', 'json'])).stdout);
  };

  expect((await offline(seen.addons)).plan.steps).toEqual([]);
  expect(await offline(undefined)).toMatchObject({
    plan: { steps: [] },
    notCompared: expect.arrayContaining(['addon/cni']),
  });

  writeFileSync(folder.path('cni.yaml'), CNI.replace('agent:1', 'agent:2'));
  expect((await offline(seen.addons)).plan.steps.map(({ id }) => id)).toEqual(probed(['install-addon/cni']));
}, 600_000);

test('without the key, a simulation gets a SOPS Secret whose name is in the clear, with sample values', async () => {
  const { files } = await homeOps('hunter2');
  writeFileSync(folder.path('login.sops.yaml'), files['bootstrap/git-login.sops.yaml'] ?? '');
  const { context } = silentContext(folder.path());
  const cluster = await loadSound({ 'cluster.yaml': SPEC, 'cni.yaml': CNI });
  const { readFile } = addonsOfSimulation(context, cluster, folder.path('world.json'));

  expect(readManifests(await readFile('login.sops.yaml', context.signal), '')).toMatchObject([
    { kind: 'Secret', metadata: { name: 'git-login' }, data: { password: Buffer.from('sample').toString('base64') } },
  ]);
});

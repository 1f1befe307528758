/** Two home labs whose Cilium values need the CRDs of other projects, and who rebuild with them. */
import { expect, test } from 'vitest';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';
import { operations } from '../../../src/lifecycle/subjects.ts';

const TALOS_VALUES = {
  ipam: { mode: 'kubernetes' },
  kubeProxyReplacement: true,
  k8sServiceHost: 'localhost',
  k8sServicePort: 7445,
  securityContext: { capabilities: { ciliumAgent: ['NET_ADMIN'], cleanCiliumState: ['NET_ADMIN'] } },
};
const MONITORED = { ...TALOS_VALUES, operator: { replicas: 1, prometheus: { serviceMonitor: { enabled: true } } } };
const files = {
  'plain.yaml': JSON.stringify({ ...MONITORED, devices: ['eno1'] }),
  'umbrella.yaml': JSON.stringify({ cilium: { ...MONITORED, hubble: { tls: { auto: { method: 'certmanager' } } } } }),
};
const PROMETHEUS = '{ name: prometheus-operator-crds, repository: "https://charts.example" }';
const CERT_MANAGER =
  '{ name: cert-manager, repository: "https://charts.example", values: { crds: { enabled: true } } }';

const rebuild = (world: OperatorWorld) =>
  world.using((opened) => opened.run(operations.rebuildAll(), {}, new AbortController().signal));

test.each([
  { title: 'for one network card', cni: '{ cilium: { values: plain.yaml } }', releases: '', crds: [PROMETHEUS] },
  {
    title: 'of an umbrella chart',
    cni: 'none',
    releases: '{ name: cilium, namespace: cilium, repository: "https://helm.cilium.io", values: umbrella.yaml#cilium }',
    crds: [CERT_MANAGER, PROMETHEUS],
  },
])('a cluster with values $title is rebuilt only with their CRDs', async ({ cni, releases, crds }) => {
  const project = (listed: readonly string[]) => ({
    files,
    text: `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, kubeProxy: false, cni: ${cni} }
scheduling: true
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
gitops: { argocd: { repo: "https://git.example/lab" } }
bootstrap:
  namespaces: [{ name: cilium, labels: { pod-security.kubernetes.io/enforce: privileged } }]
  crds: [${listed.join(', ')}]
  releases: [${releases}]
`,
  });
  const confirmed = ['destroy:lab/system-disks'];
  const world = await operatorWorld(project(crds), { confirmed });
  const up = await world.apply();
  expect(up.exit, up.message).toBe(0);

  const lacking = await operatorWorld(project(crds.slice(1)), { inside: world, confirmed });
  expect(await rebuild(lacking)).toMatchObject({ exit: 4, message: expect.stringContaining('CRD') });
  expect(world.simulation.faults.calls.get('cp-1 Reset')).toBeUndefined();

  const rebuilt = await rebuild(world);
  expect(rebuilt.exit, rebuilt.message).toBe(0);
  expect((await world.plan()).plan).toMatchObject({ steps: [], differences: [] });
});

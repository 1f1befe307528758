/** What a plan says before anything is changed: about drains, data that is lost, links and addresses. */
import { beforeAll, expect, test } from 'vitest';
import type { Manifest } from '../../src/kubernetes/port.ts';
import { operatorWorld, type OperatorWorld } from '../support/example-world.ts';

const FILE = `
ichor: 1
name: home
endpoint: https://10.0.4.11:6443
talos: v1.13.8
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
scheduling: true
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.11, mac: "00:23:24:00:00:11", install: { disk: { serial: S11 } } }
  w-1: { role: worker, platform: metal, address: 10.0.4.21, mac: "00:23:24:00:00:21", install: { disk: { serial: S21 } }, volumes: { db: { size: 40GB, disk: nvme } } }
`;

let running: OperatorWorld;

function put(plural: string, manifest: Manifest): Promise<unknown> {
  const place = { apiVersion: manifest.apiVersion, plural, ...manifest.metadata };
  return running.withKubernetes(({ objects }) => objects.apply(place, manifest, { manager: 'test', force: true }));
}

beforeAll(async () => {
  running = await operatorWorld({ text: FILE });
  await running.apply();
  await put('customresourcedefinitions', {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'volumes.longhorn.io' },
    spec: {
      group: 'longhorn.io',
      scope: 'Namespaced',
      names: { kind: 'Volume', plural: 'volumes' },
      versions: [{ name: 'v1beta2', served: true, storage: true }],
    },
  });
  await running.clock.advance(10_000);
  await put('volumes', {
    apiVersion: 'longhorn.io/v1beta2',
    kind: 'Volume',
    metadata: { name: 'data', namespace: 'default' },
    status: { robustness: 'degraded' },
  });
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['w-1'] }];
  await put('persistentvolumes', {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'local' },
    spec: {
      local: { path: '/var/mnt/db' },
      claimRef: { namespace: 'default', name: 'db' },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    },
  });
});

test.each([
  ['an upgrade names storage that is not complete', ['v1.13.8', 'v1.13.9'], ['drain-storage']],
  ['a rename names the volumes that are bound to the name, too', ['w-1:', 'w-9:'], ['drain-storage', 'volumes-bound']],
  ['a smaller volume names the claim on it', ['40GB', '20GB'], ['volumes-lost']],
  ['a change of the network drains nothing', ['1.1.1.1', '9.9.9.9'], []],
])('%s', async (_, [from = '', to = ''], rules) => {
  const confirmed = ['cp-1', 'rename/w-9'];
  const changed = await operatorWorld({ text: FILE.replace(from, to) }, { inside: running, confirmed });

  const { plan } = await changed.plan();

  expect(plan.steps).not.toEqual([]);
  expect(plan.findings.filter(({ severity }) => severity === 'warning').map(({ rule }) => rule)).toEqual(rules);
});

test.each([
  ['u-db', ['w-1: the data of these claims is wiped: default/db']],
  ['EPHEMERAL', []],
])('a reset of %s names the claims on it, and no others', async (volume, messages) => {
  const plan = await running.preview({ verb: 'reset', node: 'w-1', what: [volume], graceful: false, off: false });

  expect(plan.findings.filter(({ rule }) => rule === 'volumes-lost').map(({ message }) => message)).toEqual(messages);
});

test.each([
  [
    'a link with a MAC that the machine does not have',
    ['address: 10.0.4.21,', 'address: 10.0.4.21, links: [{ mac: "00:23:24:00:09:99", addresses: [10.0.30.3/24] }],'],
    'error link-missing',
  ],
  [
    'kubeconfigs, when only the endpoint changes',
    ['https://10.0.4.11:6443', '{ url: "https://api.example.org:6443", outside: haproxy }'],
    'notice move-outside',
  ],
])('a plan of running nodes names %s', async (_, [from = '', to = ''], finding) => {
  const changed = await operatorWorld({ text: FILE.replace(from, to) }, { inside: running });

  const { plan } = await changed.plan();

  expect(plan.findings.map(({ severity, rule }) => `${severity} ${rule}`)).toContain(finding);
});

test('a plan warns of a machine that has not got the address that is reserved for it', async () => {
  const reserved = (ip: string) => ({ text: FILE.replace('address: 10.0.4.21', `address: { reserved: ${ip} }`) });
  const waiting = await operatorWorld(reserved('10.0.4.21'));
  await waiting.clock.advance(60_000);
  const rulesFor = async (ip: string) =>
    (await (await operatorWorld(reserved(ip), { inside: waiting })).plan()).plan.findings.map(({ rule }) => rule);

  expect(await rulesFor('10.0.4.21')).not.toContain('reservation-differs');
  expect(await rulesFor('10.0.4.22')).toContain('reservation-differs');
});

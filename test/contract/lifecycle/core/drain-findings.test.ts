/** What a plan says before anything is changed: about drains, data that is lost, links and addresses. */
import { beforeAll, expect, test } from 'vitest';
import type { Manifest } from '../../../../src/kubernetes/port.ts';
import { lastingWait, operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { cordonNode } from '../../../../src/kubernetes/drain/cordon.ts';

const FILE = `
ichor: 1
name: home
endpoint: https://10.0.4.11:6443
talos: v1.13.8
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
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

  for (const kind of ['Volume', 'Replica'])
    await put('customresourcedefinitions', {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: `${kind.toLowerCase()}s.longhorn.io` },
      spec: {
        group: 'longhorn.io',
        scope: 'Namespaced',
        names: { kind, plural: `${kind.toLowerCase()}s` },
        versions: [{ name: 'v1beta2', served: true, storage: true }],
      },
    });

  await running.clock.advance(10_000);
  await putLonghorn('Volume', 'data', { status: { robustness: 'degraded' } });
  const replica = { volumeName: 'data', diskPath: '/var/mnt/db/longhorn', healthyAt: '2026-01-01T00:00:00Z' };
  await putLonghorn('Replica', 'complete', { spec: { ...replica, nodeID: 'w-1' } });
  await putLonghorn('Replica', 'rebuilding', { spec: { ...replica, nodeID: 'cp-1', healthyAt: '' } });
  await putVolume('db', 'kubernetes.io/hostname', { local: { path: '/var/mnt/db' } });
  await putVolume('block', 'kubernetes.io/hostname', { local: { path: '/dev/disk/by-partlabel/u-db' } });
  await putVolume('lvm', 'topology.topolvm.io/node', { csi: { driver: 'topolvm.io' } });
});

function putLonghorn(kind: string, name: string, rest: object): Promise<unknown> {
  const metadata = { name, namespace: 'default' };
  return put(`${kind.toLowerCase()}s`, { apiVersion: 'longhorn.io/v1beta2', kind, metadata, ...rest });
}

function putVolume(name: string, key: string, source: object): Promise<unknown> {
  const nodeSelectorTerms = [{ matchExpressions: [{ key, operator: 'In', values: ['w-1'] }] }];
  const spec = {
    ...source,
    claimRef: { namespace: 'default', name },
    nodeAffinity: { required: { nodeSelectorTerms } },
  };

  return put('persistentvolumes', { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec });
}

const MAYBE = 'w-1: the data of these PVCs is on one of its disks, and may be wiped: default/lvm';

test.each([
  ['an upgrade names storage that is not complete', ['v1.13.8', 'v1.13.9'], ['drain-storage']],
  ['a rename names the volumes that are bound to the name', ['w-1:', 'w-9:'], ['volumes-bound']],
  ['a smaller volume names the claim on it', ['40GB', '20GB'], ['volume-shrinks', 'drain-storage', 'volumes-lost']],
  ['a change of the network drains nothing', ['1.1.1.1', '9.9.9.9'], []],
])('%s', async (_, [from = '', to = ''], rules) => {
  const confirmed = to.includes('w-9') ? ['rename:w-9'] : ['reboot:cp-1'];
  const changed = await operatorWorld({ text: FILE.replace(from, to) }, { inside: running, confirmed });

  const { plan } = await changed.plan();

  expect(plan.steps.length === 0).toBe(rules.includes('volumes-bound'));
  const warnings = plan.findings.filter(({ severity }) => severity === 'warning');
  expect([...new Set(warnings.map(({ rule }) => rule))]).toEqual(rules);
});

test.each([
  [
    'db',
    [
      'w-1: the data of these PVCs is wiped: default/block at /dev/disk/by-partlabel/u-db; default/db at /var/mnt/db',
      MAYBE,
      'w-1: these Longhorn volumes lose their last complete replica: data',
    ],
  ],
  ['EPHEMERAL', [MAYBE]],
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

test('a volume is not wiped while storage lacks copies', async () => {
  const text = FILE.replace('40GB', '20GB');
  const changed = await operatorWorld({ text }, { inside: running, confirmed: ['erase:w-1/u-db'] });

  const result = await changed.apply();

  expect(result.message).toContain('the wipe would take the last complete replica of data');
  expect([...running.simulation.faults.calls.keys()]).not.toContain('w-1 BlockDeviceWipe');
});

test('a reboot is not done before storage has its copies again', async () => {
  await putLonghorn('Volume', 'data', { status: { robustness: 'healthy' } });
  let degrading: unknown;
  running.simulation.onChange(() => {
    if (running.simulation.faults.calls.has('w-1 Reboot') && degrading === undefined)
      degrading = running.clock.setTimer(
        1,
        () => void putLonghorn('Volume', 'data', { status: { robustness: 'degraded' } }),
      );
  });

  const wait = await lastingWait(running, { verb: 'reboot', node: 'w-1' });

  expect(wait).toContain('the cluster to recover: the Longhorn volume data is degraded');
});

test('a resumed upgrade uncordons its node while storage is degraded', async () => {
  await putLonghorn('Volume', 'data', { status: { robustness: 'degraded' } });
  const text = FILE.replace('role: worker,', 'role: worker, talos: v1.13.9,');
  const kill = new AbortController();
  const stop = new AbortController();
  running.simulation.onChange(() => void (running.simulation.view('w-1').machine.run?.installer && kill.abort()));
  await (await operatorWorld(text, { inside: running, confirmed: ['skip:gates'] })).apply(kill.signal);
  await running.clock.advance(600_000);
  await running.withKubernetes(({ objects }) => cordonNode(objects, 'w-1', 'a killed run', {}));
  const resumed = await operatorWorld(text, {
    inside: running,
    onEvent: (event) => void (event.kind === 'step-waiting' && event.what.includes('degraded') && stop.abort()),
  });

  expect((await resumed.plan()).plan.steps.map(({ kind }) => kind)).toEqual(['probe-pods', 'upgrade', 'probe-pods']);
  expect(await resumed.apply(stop.signal)).toMatchObject({ exit: 130 });
  expect((await running.kubernetesNodes()).map(({ unschedulable }) => unschedulable)).not.toContain(true);
});

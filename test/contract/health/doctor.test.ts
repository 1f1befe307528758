/** `ichor doctor` as it is typed: on simulated machines, on reports, and with an error message. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { parseBundle } from '../../../src/secrets/bundle.ts';
import { secretValuesOf } from '../../../src/secrets/redact.ts';
import { CommandFolder } from '../../support/cli-in-process.ts';
import {
  all,
  cluster,
  evidenceWith,
  facts,
  finding,
  inside,
  log,
  node,
  pod,
  service,
  unreached,
  type Change,
} from '../../support/doctor-evidence.ts';
import type { Backend } from '../../talos/lab/backend.ts';
import { Lab } from '../../talos/lab/lab.ts';
import { openSimulatedBackend } from '../../talos/lab/simulated-backend.ts';
import { DEAD_API_SERVICE, DEAD_WEBHOOK } from '../../support/broken-objects.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());

async function blankLab(): Promise<{ lab: Lab; backend: Backend; read: (name: string) => string }> {
  const backend = await openSimulatedBackend({ controlPlanes: 1, workers: 1, talos: '1.13.9', kubernetes: '1.34.3' });
  const lab = new Lab(backend, () => {});
  onTestFinished(() => lab.close());
  return { lab, backend, read: (name) => readFileSync(join(backend.folder, name), 'utf8') };
}

test('the doctor follows a cluster from maintenance mode to health, and to a control plane that is off', async () => {
  const { lab, read } = await blankLab();
  expect((await lab.ichor('doctor', 3)).text).toMatch(/cp-1, w-1: The node is in maintenance mode[^]*Only its console/);

  await lab.ichor('apply --yes');
  const healthy = await lab.ichor('doctor --report report.json');

  expect(healthy.text).toContain('lab: no problem found on 2 nodes');
  expect(healthy.text).toMatch(/Not examined:[^]*your applications/);
  expect(JSON.parse(read('report.json')).unread).toEqual([]);

  const report = read('report.json');
  expect(
    secretValuesOf(parseBundle(read('secrets.yaml'), 'secrets.yaml')).filter((secret) => report.includes(secret)),
  ).toEqual([]);

  await lab.machines.stop('cp-1');
  expect((await lab.ichor('doctor', 3)).text).toMatch(
    /1 problem[^]*cp-1: The node is unreachable[^]*Consequences:\s+The Kubernetes API is unreachable/,
  );
});

test('the probe passes on a healthy cluster, and leaves nothing behind; leftovers of removed software are named', async () => {
  const { lab } = await blankLab();
  await lab.ichor('apply --yes');
  expect((await lab.ichor('doctor')).text).toMatch(
    /no problem found.*\s+Pod traffic and DNS were not tested[^]*--probe[^]*Not examined:[^]*--probe/,
  );
  expect((await lab.ichor('doctor --probe')).text).toMatch(
    /no problem found.*\s+! No backup found.*\s+Not examined:\s+whether your/,
  );

  await lab.witness.put('/apis/apiregistration.k8s.io/v1/apiservices/v1beta1.metrics.k8s.io', DEAD_API_SERVICE);
  await lab.witness.put('/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations/policy', DEAD_WEBHOOK);

  expect((await lab.ichor('doctor', 3)).text).toMatch(/webhook-down[^]*api-service-down/);
  expect((await lab.ichor('status', 3)).text).toContain('An APIService is not available');
  for (const kind of ['api/v1/pods', 'api/v1/services', 'apis/batch/v1/jobs'])
    expect(await lab.witness.get(`/${kind}?labelSelector=ichor.dev/probe`)).toMatchObject({ items: [] });
  await lab.ichor('doctor --probe --from report.json', 1);
});

test('a run that stalls and fails prints the cause once, before its own last words', async () => {
  const { lab, backend } = await blankLab();
  await lab.ichor('apply --yes');
  lab.edit((file) => {
    file['limits'] = { onFailure: 'stop' };
    Object.assign(file.nodes['w-1'] ?? {}, {
      patches: [{ machine: { kubelet: { extraArgs: { 'max-pods': 'many' } } } }],
    });
  });

  let text = '';
  const code = await backend.ichor(['apply', '--yes'], (line) => (text += `${line}\n`)).ended;

  expect(code).not.toBe(0);
  expect(text.match(/w-1: The kubelet rejects a setting \[kubelet-bad-setting\]/g), text).toHaveLength(1);
});

test('plan and doctor name the restore of a backup only where apply would create an empty cluster', async () => {
  const { lab, backend } = await blankLab();
  const said = async (command: string) => (await lab.start(command).ended).text.replaceAll(/\s+/g, ' ');
  expect(await said('plan')).not.toContain('has a backup');

  await lab.ichor('apply --yes');
  const [, location] = /Saved (\S+)/.exec(await said('backup --plaintext')) ?? [];
  for (const command of ['plan', 'rebuild --dry-run']) expect(await said(command)).not.toContain('has a backup');

  await backend.machines.erase('cp-1', ['STATE', 'EPHEMERAL']);
  await backend.machines.start('cp-1');
  await lab.wait(60_000);

  for (const command of ['plan', 'doctor']) expect(await said(command)).toContain(`ichor restore ${location}`);
  expect(await said('doctor')).not.toContain('Run `ichor apply`');
});

describe('a report', () => {
  const slow = log('etcd', '{"msg":"slow fdatasync","took":"2.1s"}', 0, 'cp-1');
  const endpointFails = (failure: string, host: string): Change =>
    cluster({
      endpoint: { host },
      conditions: [{ name: 'endpoint', state: 'waiting', message: 'x', evidence: [], failure }],
    });
  const syn = { peer: '10.0.4.11', port: 2380, isOpen: false, retransmits: 2 };

  test.each<readonly [string, Change, RegExp]>([
    ['an endpoint with a foreign certificate', endpointFails('certificate', 'api.test'), /1 problem.*terminating TLS/],
    ['an endpoint that its certificate lacks', endpointFails('name', 'api.test'), /1 problem.*certSANs/],
    ['an endpoint that only this computer may not know', endpointFails('unresolved', 'api.test'), /1 warning.*DNS/],
    ['a VIP that refuses connections', endpointFails('refused', '10.0.4.100'), /Another machine.*not that of cp-1/],
    ['a pod out of memory', pod('db/postgres-1', 'OOMKilled'), /lack of memory[^]*pod db\/postgres-1/],
    [
      'etcd on a lost network',
      all(
        ...['cp-1', 'cp-2', 'cp-3'].map((name) => facts({ etcd: { kind: 'silent' } }, name)),
        log('etcd', 'dial tcp 100.64.0.7:2380: i/o timeout', 0, 'cp-2'),
      ),
      /100\.64\.0\.7:2380[^]*network\.subnet/,
    ],
    [
      'a port that is closed between two nodes',
      node({ stuckConnections: [syn] }, 'cp-3'),
      /cp-3 gets no answer from cp-1 on port 2380/,
    ],
    ['two bootstraps', finding('separate-etcds'), /separate etcd clusters/],
    [
      'a wipe that still runs',
      log('controller-runtime', 'failed to acquire shared lock while probing blockdevice'),
      /A wipe is still writing/,
    ],
    [
      'a disk of another cluster',
      unreached({ kind: 'foreign', address: '10.0.4.21', why: 'another CA' }),
      /Reset Talos installation/,
    ],
    [
      "Docker's bridge",
      node({ addresses: [{ address: '172.17.0.1/16', linkName: 'docker0' }] }),
      /docker0 has 172\.17\.0\.1/,
    ],
    [
      'a stopped kubelet',
      service('kubelet', 'Failed', 'cannot delete running task'),
      /still Ready[^]*ichor reboot w-1/,
    ],
    [
      'a missing install disk',
      all(unreached({ kind: 'maintenance' }), finding('install-disk-missing')),
      /waits without reporting an error/,
    ],
    ['wrong checksums', node({ checksumErrors: 40 }), /InCsumErrors rose by 40[^]*EthernetConfig/],
    [
      'sandboxes that fail on one node',
      pod('a/b', 'ContainerCreating', 'failed to setup network for sandbox "1"'),
      /w-1: The pod network does not work/,
    ],
    [
      'a silent name server',
      node({ dnsError: 'server misbehaving', resolvers: { servers: ['10.0.4.2'], layer: 'operator' } }),
      /CoreDNS forwards[^]*10\.0\.4\.2, from DHCP/,
    ],
    ['a slow disk', all(slow, slow, slow), /cp-1: The disk is too slow for etcd/],
    [
      'a missing GPU extension',
      inside('wanted', { extensions: ['amdgpu'] }),
      /only an upgrade installs them[^]*missing: amdgpu/,
    ],
    [
      'a missing static address',
      inside('wanted', { address: '10.0.4.22' }),
      /it should have 10\.0\.4\.22, but has 10\.0\.4\.21/,
    ],
    [
      'another version of Talos',
      facts({ talos: 'v1.12.4' }),
      /it runs v1\.12\.4, but the cluster file specifies v1\.13\.9/,
    ],
    [
      'a Realtek card',
      log('kernel', 'r8169: Unable to load firmware rtl_nic/rtl8125b-2.fw'),
      /The card works in iPXE[^]*realtek-nic/,
    ],
  ])('with %s is diagnosed without the cluster', async (_fault, change, expected) => {
    writeFileSync(folder.path('report.json'), JSON.stringify(evidenceWith(change)));

    expect((await folder.run(['doctor', '--from', 'report.json'])).stdout.replaceAll(/\s+/g, ' ')).toMatch(expected);
  });

  const RECORDED = resolve('test/fixtures/doctor');
  const recorded = readdirSync(RECORDED).filter((file) => file.endsWith('.json'));

  test.each(recorded)('of real Talos, %s, names the fault that was made first', async (file) => {
    const { stdout } = await folder.run(['doctor', '--from', join(RECORDED, file), '--output', 'json']);

    expect(JSON.parse(stdout).causes[0]?.rule ?? 'healthy').toBe(file.replace(/\..*/, ''));
    if (file.includes('.layer.')) expect(JSON.parse(stdout).causes.slice(1)).toEqual([]);
  });

  test("never lets a machine's text control the terminal", async () => {
    writeFileSync(folder.path('report.json'), JSON.stringify(evidenceWith(node({ dnsError: 'a\u001b[2Jb' }))));

    expect((await folder.run(['doctor', '--from', 'report.json'])).stdout).not.toContain('\u001b');
  });
});

test.each([
  [
    'rpc error: code = Unknown desc = etcdserver: mvcc: database space exceeded',
    0,
    /etcd-full[^]*ichor etcd alarms --clear/,
  ],
  ['PXE-E53: No boot filename received', 0, /PXE-2/],
  ['etcdserver: no leader', 0, /has several possible causes/],
  ['failed to install: no disk found at /dev/sda', 0, /install-disk-missing/],
  ['write /home/me/talos.iso: no space left on device', 1, /mentions a path or program/],
  ['something else entirely', 1, /does not know this message/],
])('the message "%s" is explained without a cluster file', async (text, code, expected) => {
  const result = await folder.run(['doctor', text]);

  expect(result.code).toBe(code);
  expect(result.stdout + result.stderr).toMatch(expected);
});

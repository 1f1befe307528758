/** The files that `ichor export` writes for other programs: boot servers, and the parts of features that belong in the cluster. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { runInProcess } from '../../../test/support/cli-in-process.ts';
import { SOUND } from '../../../test/support/cluster-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-export-'));
afterAll(() => rmSync(folder, { recursive: true }));

const read = (...parts: readonly string[]): string => readFileSync(join(folder, ...parts), 'utf8');

async function ichor(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runInProcess(args, folder);
  expect(code, stderr).toBe(0);
  return stdout;
}

beforeAll(async () => {
  const worker = SOUND.replace('address: 10.0.4.111', 'address: { reserved: 10.0.4.111 }');
  writeFileSync(join(folder, 'cluster.yaml'), worker);
  for (const kind of ['http', 'matchbox'])
    await ichor('export', 'netboot', '--to', kind, '--server', 'http://10.0.4.2:8080', '--for', kind);
});

it("each DHCP server's config has the reservations, and distinguishes iPXE from firmware", () => {
  const files = ['dnsmasq-dhcp.conf', 'isc-dhcpd.conf', 'kea-dhcp4.conf'].map((name) => read('http', 'dhcp', name));

  expect(readdirSync(join(folder, 'http', 'dhcp'))).toHaveLength(4);
  for (const file of files) {
    expect(file).toContain('10.0.4.111');
    expect(file).toContain('iPXE');
  }
});

it("a matchbox group's file is named after its id, and machines with the same image share a profile", () => {
  const groups = readdirSync(join(folder, 'matchbox', 'groups')).toSorted();
  const contents = groups.map((name) => JSON.parse(read('matchbox', 'groups', name)));

  expect(groups).toEqual(['cp-1.json', 'cp-2.json', 'cp-3.json', 'w-1.json']);
  expect(contents.map(({ id }) => `${id}.json`)).toEqual(groups);
  expect(readdirSync(join(folder, 'matchbox', 'profiles'))).toEqual([`${contents[0].profile}.json`]);
});

it('a machine without a MAC gets a matchbox group, and the DHCP configs note that it is omitted', async () => {
  const serial = SOUND.replace(/(w-1: .*?)mac: "[^"]+"/, '$1serial: SN-1');
  expect(serial).toContain('SN-1');
  writeFileSync(join(folder, 'serial.yaml'), serial);
  writeFileSync(join(folder, 'matchbox', 'groups', 'old.json'), '{"selector":{"serial":"SN-1"},"profile":"old"}');

  const { code, stderr } = await runInProcess(
    'export netboot serial.yaml --to matchbox --server http://10.0.4.2:8080 --for matchbox'.split(' '),
    folder,
  );

  expect(code, stderr).toBe(0);
  expect(stderr).toContain('groups/old.json already exists and selects the same machine as groups/w-1.json');
  expect(JSON.parse(read('matchbox', 'groups', 'w-1.json')).selector).toEqual({ serial: 'SN-1' });
  for (const file of readdirSync(join(folder, 'matchbox', 'dhcp')))
    expect(read('matchbox', 'dhcp', file)).toContain('w-1 is omitted');
});

it('an init container creates the scratch file on its volume, and the main container does not mount the volume', async () => {
  const volumes =
    'volumes: { EPHEMERAL: { maxSize: 50GB }, scratch: { size: 500GB, disk: nvme } }\nfeatures: { kata-firecracker: { after: scratch, nodes: [w-1] } }\n';
  writeFileSync(join(folder, 'kata.yaml'), SOUND + volumes);

  const made = parse(await ichor('export', 'feature', 'kata-firecracker', '--file', 'kata.yaml'));

  const { initContainers, containers, volumes: mounted } = made.spec.template.spec;
  expect(mounted).toMatchObject([{ hostPath: { path: '/var/mnt/scratch' } }]);
  expect(initContainers[0].command.join('\n')).toContain('/host/containerd-blockfile');
  expect(containers).toEqual([{ name: 'hold', image: expect.stringContaining('/pause:') }]);
});

it('the cluster file can select the ROCm operator, whose values can be exported for Git', async () => {
  writeFileSync(join(folder, 'rocm.yaml'), `${SOUND}features: { amd-gpu: { operator: true, nodes: [w-1] } }\n`);

  const values = parse(await ichor('export', 'feature', 'amd-gpu', '--file', 'rocm.yaml'));

  expect(values).toMatchObject({ kmm: { enabled: false }, deviceConfig: { spec: { driver: { enable: false } } } });
});

it('the manifests of kube-vip can be kept in Git', async () => {
  writeFileSync(join(folder, 'vip.yaml'), `${SOUND}features: { kube-vip: { link: eth1 } }\n`);
  await ichor('export', 'feature', 'kube-vip', '--file', 'vip.yaml', '--to', 'vip');
  const names = ['clusterrole.yaml', 'clusterrolebinding.yaml', 'daemonset.yaml', 'serviceaccount.yaml'];
  const [container] = parse(read('vip', 'daemonset.yaml')).spec.template.spec.containers;

  expect(readdirSync(join(folder, 'vip')).toSorted()).toEqual(names);
  expect(container.env).toEqual(
    expect.arrayContaining([
      { name: 'address', value: '10.0.4.100' },
      { name: 'vip_interface', value: 'eth1' },
      { name: 'KUBERNETES_SERVICE_HOST', value: '127.0.0.1' },
    ]),
  );
});

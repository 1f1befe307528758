/** Takes over small talhelper projects whose networks and disks are unusual, but run. */
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';
import { loadSound } from '../../../test/support/cluster-file.ts';
import { configOf } from '../../render/configured.ts';
import { machinesFor } from '../../sim/from-cluster.ts';
import { sampled } from '../../../test/support/runs.ts';

const VIP = 'vip: { ip: 10.0.4.9 }';
const DISK = 'installDisk: /dev/sda';
const DATA = 'name: data, provisioning: { diskSelector: { match: "!system_disk" }, minSize: 5GiB }';

async function imported(node: string, talos = 'v1.13.9') {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  writeFileSync(folder.path('data.yaml'), `{ apiVersion: v1alpha1, kind: UserVolumeConfig, ${DATA} }\n`);
  writeFileSync(
    folder.path('talconfig.yaml'),
    `clusterName: t\ntalosVersion: ${talos}\nkubernetesVersion: v1.34.2\nendpoint: https://10.0.4.11:6443
nodes: [{ hostname: a, ipAddress: 10.0.4.11, controlPlane: true, ${node} }]\n`,
  );
  const { stderr } = await folder.run('import talhelper --offline --to cluster.yaml'.split(' '));

  return { folder, stderr, text: readFileSync(folder.path('cluster.yaml'), 'utf8') };
}

test.each(
  sampled(
    [
      'interface: eno1',
      'deviceSelector: { physical: true }',
      'deviceSelector: { hardwareAddr: "02:00:00:00:00:01" }',
    ].flatMap((link) =>
      [
        'dhcp: false',
        'ignore: true',
        VIP,
        `${VIP}, mtu: 0, addresses: [], routes: [], vlans: []`,
        `${VIP}, dhcp: true, dhcpOptions: { ipv4: false }`,
        `dhcp: false }, { interface: eno2, ${VIP}`,
      ].map((keys) => `{ ${link}, ${keys} }`),
    ),
  ),
)('default DHCP stays on with %s', async (devices) => {
  const { text, stderr } = await imported(`${DISK}, networkInterfaces: [${devices}]`);

  const cluster = await loadSound(text);
  expect(cluster.nodes.map((node) => configOf(cluster, node))).toMatchObject([
    { defaultDhcp: true, vips: devices.includes(VIP) ? ['10.0.4.9'] : [] },
  ]);
  expect(stderr).not.toContain('Differs in the machine configs:');
});

test.each([
  [VIP, 'static'],
  [`${VIP}, dhcp: true`, 'dhcp'],
])('a simulated nocloud machine with %s has a %s address', async (keys, kind) => {
  const links = `networkInterfaces: [{ deviceSelector: { physical: true }, ${keys} }]`;
  const { text } = await imported(`${DISK}, machineSpec: { mode: nocloud }, ${links}`, 'v1.11.5');

  expect(machinesFor(await loadSound(text))[0]?.addresses).toMatchObject([{ kind, ip: '10.0.4.11' }]);
});

const OVERLAP = 'networkInterfaces: [{ interface: eth0, dhcp: true }, { interface: eth1, addresses: [10.99.0.7/24] }]';

test.each([
  ['ranges-overlap', '10.99.0.7/24', 'v1.13.9', `${DISK}, ${OVERLAP}`],
  ['install-disk-by-name', '/dev/sda', 'v1.13.9', `${DISK}, patches: ["@./data.yaml"]`],
  ['install-disk-any', '{}', 'v1.13.9', 'installDiskSelector: {}'],
  ['install-disk-any', '{}', 'v1.14.1', 'installDiskSelector: {}'],
])('%s points at %s on %s', async (rule, value, talos, node) => {
  const { folder, text } = await imported(node, talos);

  const { stdout } = await folder.run(['check', '-o', 'json']);

  const line = text.split('\n').findIndex((one) => one.includes(value)) + 1;
  const where = expect.objectContaining({ file: 'cluster.yaml', line });
  expect(JSON.parse(stdout)).toMatchObject({
    findings: expect.arrayContaining([expect.objectContaining({ rule, where })]),
  });
});

test('a node with a second card in the service range and an empty disk selector is rehearsed', async () => {
  const { folder } = await imported(`installDiskSelector: {}, userVolumes: [{ ${DATA} }], ${OVERLAP}`);

  const result = await folder.run(['rehearse', '--speed', '200']);

  expect(result).toMatchObject({ code: 0, stderr: expect.stringContaining('a real install is refused until') });
}, 60_000);

test('a rehearsal names the storage that the simulator does not build', async () => {
  const provisioning = { volumeSelector: { match: 'disk.transport == "nvme"' } };
  const patches = [
    { kind: 'RAIDArrayConfig', name: 'data', level: 'raid1', provisioning },
    { kind: 'LVMVolumeGroupConfig', name: 'pool', provisioning },
    { kind: 'VolumeConfig', name: 'IMAGECACHE', provisioning: { maxSize: '5GiB' } },
  ].map((document) => JSON.stringify({ apiVersion: 'v1alpha1', ...document }));
  const { folder } = await imported(`${DISK}, patches: ${JSON.stringify(patches)}`, 'v1.14.1');

  const { code, stderr } = await folder.run(['rehearse', '--speed', '200']);

  expect(stderr).toMatch(/Not rehearsed: .*RAID arrays, LVM, the image cache/);
  expect(code).toBe(0);
});

test('an ignored card does not identify its node', async () => {
  const { text } = await imported(
    `${DISK}, networkInterfaces: [{ deviceSelector: { hardwareAddr: "02:00:00:00:00:01" }, ignore: true }]`,
  );

  expect((await loadSound(text)).nodes).toMatchObject([{ identity: { macs: [] } }]);
});

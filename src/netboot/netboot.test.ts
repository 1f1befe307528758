import { encodeMeta } from '../talos/meta/transport.ts';
import { describe, expect, test } from 'vitest';
import { loadSound } from '../../test/support/cluster-file.ts';
import { planImage } from '../images/plan-image.ts';
import type { ImagePlan } from '../images/plan-image.ts';
import type { NodeSpec } from '../spec/model.ts';
import { bootTarget, parseCommandLine, type BootTarget } from './boot-target.ts';
import { netbootFiles } from './existing/export.ts';
import { renderReservations } from './existing/reservations.ts';
import type { NetbootRequest } from './existing/request.ts';

const SERVER = 'http://10.0.4.2:8080';
const FILE = `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, address: { reserved: 10.0.4.111 }, mac: ["00:23:24:00:00:11", "00:23:24:00:00:12"], install: { disk: { serial: S2 } }, boot: { primary: http, server: "${SERVER}" } }
  w-2: { role: worker, address: 10.0.4.112, uuid: 4c4c4544-0042-3510-8052-b4c04f4a3732, install: { disk: { serial: S3 } } }
`;
const ARGS: Readonly<Record<string, readonly string[]>> = { 'w-1': ['console=ttyS0'] };

function imageFor({ name, talos }: NodeSpec, changes: object = {}): ImagePlan {
  return planImage({ talos, platform: 'metal', arch: 'amd64', kernelArgs: ARGS[name] ?? [], ...changes });
}

async function nodes(): Promise<readonly NodeSpec[]> {
  return (await loadSound(FILE)).nodes;
}

async function request(changes: Partial<NetbootRequest> = {}): Promise<NetbootRequest> {
  const targets = (await nodes()).map((node) => bootTarget(node, imageFor(node)));
  return {
    cluster: 'lab',
    targets,
    server: SERVER,
    tftp: '10.0.4.2',
    subnet: '10.0.4.0/24',
    kind: 'http',
    isFromFactory: false,
    ...changes,
  };
}

async function workerTarget(image: object, args?: readonly string[]): Promise<BootTarget> {
  const node = (await nodes()).find(({ name }) => name === 'w-1');
  if (node === undefined) throw new Error('no w-1');
  return bootTarget(node, imageFor(node, image), args === undefined ? {} : { args });
}

test("a machine's script runs imgfree, then loads the kernel with its full command line, and the initramfs", async () => {
  const files = netbootFiles(await request());
  const script = files.get('ipxe/00-23-24-00-00-11.ipxe') ?? '';
  const lines = script.split('\n').filter((line) => !line.startsWith('#'));

  expect(lines[0]).toBe('imgfree');
  expect(lines[1]).toMatch(
    /^kernel http:\/\/10\.0\.4\.2:8080\/assets\/talos\/v1\.13\.9\/[0-9a-f]{64}\/metal-amd64\/vmlinuz initrd=initramfs\.xz talos\.platform=metal .*slab_nomerge= pti=on .*console=ttyS0 \|\| goto failed$/,
  );
  expect(lines[2]).toMatch(/^initrd --name initramfs\.xz \S+\/metal-amd64\/initramfs\.xz \|\| goto failed$/);
  expect(script).not.toContain('talos.config');

  // On UEFI a bare exit ends in the firmware's menu.
  expect(script).not.toMatch(/^\s*exit\s*$/m);
});

test('each MAC gets a script, and a machine without a known MAC gets a script named after its UUID', async () => {
  const names = [...netbootFiles(await request()).keys()].filter((name) => name.startsWith('ipxe/'));

  expect(names).toEqual([
    'ipxe/boot.ipxe',
    'ipxe/00-23-24-00-00-01.ipxe',
    'ipxe/00-23-24-00-00-11.ipxe',
    'ipxe/00-23-24-00-00-12.ipxe',
    'ipxe/4c4c4544-0042-3510-8052-b4c04f4a3732.ipxe',
  ]);
});

describe('matchbox', () => {
  test('groups select by MAC and are named after their id; profiles have a kernel, initrd and arguments', async () => {
    const files = netbootFiles(await request({ kind: 'matchbox' }));
    const group = JSON.parse(files.get('groups/w-1-2.json') ?? '');
    const profile = JSON.parse(files.get(`profiles/${group.profile}.json`) ?? '');

    expect(group).toMatchObject({ id: 'w-1-2', selector: { mac: '00:23:24:00:00:12' } });
    expect(group.profile).toMatch(/^talos-v1\.13\.9-[0-9a-f]{12}-metal-amd64$/);
    expect(profile).toMatchObject({
      id: group.profile,
      boot: {
        kernel: expect.stringMatching(/^http:\/\/10\.0\.4\.2:8080\/assets\/talos\/v1\.13\.9\/.*\/vmlinuz$/),
        initrd: [expect.stringMatching(/^--name initramfs\.xz http:.*initramfs\.xz$/)],
        args: expect.arrayContaining(['initrd=initramfs.xz', 'talos.platform=metal', 'pti=on', 'console=ttyS0']),
      },
    });
    expect(JSON.parse(files.get('groups/w-2.json') ?? '').selector).toEqual({
      uuid: '4c4c4544-0042-3510-8052-b4c04f4a3732',
    });
  });

  test('machines with the same image share a profile, unless their kernel arguments differ', async () => {
    const [one, two, three] = (await request()).targets;
    if (one === undefined || two === undefined || three === undefined) throw new Error('three nodes');

    const other = { ...three, image: { ...three.image, args: [...three.image.args, 'quiet'] } };
    const files = netbootFiles(await request({ kind: 'matchbox', targets: [one, two, three, other] }));

    expect([...files.keys()].filter((name) => name.startsWith('profiles/'))).toEqual([
      `profiles/${one.image.id}.json`,
      `profiles/${two.image.id}.json`,
      `profiles/${one.image.id}-2.json`,
    ]);
  });
});

test('every HTTP URL in the exported files points to the configured server', async () => {
  for (const kind of ['http', 'matchbox'] as const) {
    const text = [...netbootFiles(await request({ kind })).values()].join('\n');
    const urls = new Set(text.match(/http:\/\/[\w.:-]+\w/g));

    expect([...urls]).toEqual([SERVER]);
  }
});

test('the dnsmasq proxy config gives iPXE the script and the server address, and ignores unknown machines', async () => {
  const proxy = netbootFiles(await request()).get('dhcp/dnsmasq-proxy.conf') ?? '';

  expect(proxy).toContain('dhcp-range=10.0.4.0,proxy\n');
  expect(proxy).toContain(`dhcp-boot=tag:ipxe,${SERVER}/ipxe/boot.ipxe,,10.0.4.2\n`);
  expect(proxy).toContain('dhcp-ignore=tag:!talos\n');
  expect(proxy).toContain('dhcp-host=00:23:24:00:00:12,set:talos,w-1\n');
});

test('every DHCP server config distinguishes iPXE from firmware, and includes the reserved addresses', async () => {
  const files = netbootFiles(await request());

  expect(files.get('dhcp/dnsmasq-dhcp.conf')).toContain('dhcp-host=00:23:24:00:00:11,set:talos,10.0.4.111,w-1\n');
  expect(files.get('dhcp/isc-dhcpd.conf')).toContain('option user-class = "iPXE"');
  expect(files.get('dhcp/isc-dhcpd.conf')).toContain('fixed-address 10.0.4.111;');
  expect(files.get('dhcp/kea-dhcp4.conf')).toContain(`"ip-address": "10.0.4.111"`);

  // UEFI that asks over HTTP is answered as HTTPClient.
  expect(files.get('dhcp/kea-dhcp4.conf')).toContain('"data": "HTTPClient"');
});

test('with Secure Boot the signed UKI is served, with its whole command line', async () => {
  const target = await workerTarget({ secureboot: true });
  const script = netbootFiles(await request({ targets: [target] })).get('ipxe/00-23-24-00-00-11.ipxe');

  expect(script).toMatch(/kernel \S+\/metal-amd64-secureboot-uki\.efi .*lockdown=confidentiality/);
  expect(script).not.toContain('initrd');
});

test.each([
  ['talos.config.inline=KLUv', 'carries a machine config'],
  ['siderolink.api=https://omni.example?jointoken=abc', 'carries a secret'],
  ['talos.config=http://user:pass@10.0.4.2/config', 'carries a secret'],
  ['talos.config=https://abc@10.0.4.2/config', 'carries a secret'],
  ['talos.config=https://10.0.4.2/config?access_token=abc', 'carries a secret'],
  [`talos.environment=INSTALLER_META_BASE64=${encodeMeta([{ key: 16, value: 'abc' }], 'v1.13.9')}`, 'carries a secret'],
])('the argument %s is refused, because anybody can read the scripts', async (argument, why) => {
  const given = workerTarget({ kernelArgs: [argument] });

  await expect(given).rejects.toMatchObject({ code: 'refused', message: expect.stringContaining(why) });
  await expect(given).rejects.not.toThrow(/abc|pass@|KLUv/);
});

test('a command line that the kernel would truncate is refused, and the error gives its length', async () => {
  await expect(workerTarget({ kernelArgs: ['x='.padEnd(2000, 'y')] })).rejects.toMatchObject({
    code: 'invalid-input',
    message: expect.stringMatching(/has 2\d\d\d characters, but the limit is 2048/),
  });
});

test("the factory's command line is used as is, except for arguments specific to iPXE or the ISO", async () => {
  const args = parseCommandLine('talos.platform=metal  initrd=x talos.halt_if_installed=1 slab_nomerge pti=on\n');
  expect(args).toEqual(['talos.platform=metal', 'slab_nomerge', 'pti=on']);

  expect((await workerTarget({ schematic: 'a'.repeat(64) }, args)).image.args).toEqual(args);
  await expect(workerTarget({ schematic: 'a'.repeat(64) })).rejects.toMatchObject({
    hint: expect.stringContaining('--download'),
  });
});

test.each(['quiet && shell', 'a || b', 'x ; reboot', 'a #b', 'ip=${net0/ip}', 'a\nshell'])(
  'a kernel argument that contains iPXE syntax is refused, and quoted in the error: %j',
  async (argument) => {
    await expect(workerTarget({}, ['console=ttyS0', argument])).rejects.toMatchObject({
      code: 'invalid-input',
      message: expect.stringContaining(JSON.stringify(argument)),
    });
  },
);

test('special characters are allowed inside a word, where iPXE ignores them', async () => {
  const { image } = await workerTarget({}, ['a=b;c', 'd=#e', 'f=g&&h']);

  expect(image.args).toEqual(expect.arrayContaining(['a=b;c', 'd=#e', 'f=g&&h']));
});

test.each([
  ['csv', 'cp-1,00:23:24:00:00:01,10.0.4.101'],
  ['dnsmasq', 'dhcp-host=00:23:24:00:00:01,10.0.4.101,cp-1'],
  ['mikrotik', '/ip dhcp-server lease add address=10.0.4.101 mac-address=00:23:24:00:00:01 comment=cp-1'],
  ['openwrt', "config host\n\toption name 'cp-1'\n\toption mac '00:23:24:00:00:01'\n\toption ip '10.0.4.101'\n"],
] as const)('a fixed lease is rendered in the %s format', (router, line) => {
  const lease = { name: 'cp-1', mac: '00:23:24:00:00:01', address: '10.0.4.101' };

  expect(
    renderReservations(router, [lease])
      .split('\n')
      .slice(router === 'csv' ? 1 : 0)
      .join('\n'),
  ).toBe(line);
});

import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { sampled } from '../../../test/support/runs.ts';
import { silentContext } from '../../../test/support/cli-in-process.ts';
import { bundle } from '../../../test/support/talhelper-import.ts';
import { loadConfigured } from '../../render/configured.ts';
import { verifyCluster } from '../project/verify.ts';
import { configsIn, type MachineFacts } from '../../spec/import/machine-configs.ts';
import type { Cluster } from '../../spec/model.ts';
import { configValues } from '../../talos/config-values.ts';
import { generateConfig } from '../../talos/generate/generate.ts';
import { importConfigs } from './from-configs.ts';
import { checkedFile } from './report.ts';
import { quickRandom } from '../../../test/support/quick-random.ts';

const VERSIONS = ['v1.11.6', 'v1.12.11', 'v1.13.9', 'v1.14.1'];
const verify = (cluster: Cluster) => verifyCluster(silentContext('/').context, cluster);

function generated(talos: string, patches: readonly string[], endpoint = 'https://10.0.4.11:6443') {
  const options = { installDisk: '/dev/sda', installImage: `ghcr.io/siderolabs/installer:${talos}` };
  return generateConfig({
    clusterName: 'lab',
    endpoint,
    bundle,
    talos,
    kubernetes: 'v1.34.1',
    options,
    patches: { controlplane: patches },
  }).controlplane;
}

/** Imports the config as a single control plane at 10.0.4.11. */
async function importOf(text: string, facts: MachineFacts = {}) {
  const configs = configsIn({ file: 'cp.yaml', text }).map((config) => ({
    ...config,
    address: '10.0.4.11',
    facts: { name: 'cp', ...facts },
  }));
  const made = await importConfigs(
    { configs, source: 'a test', paths: { bundle: 'secrets.sops.yaml' } },
    { random: quickRandom, verify },
  );
  const changed = made.differences.filter(
    ({ isSameMeaning, path }) => !isSameMeaning && !/(install|installer)\.image$/.test(path),
  );

  return { ...made, file: parse(made.text), changed: changed.map(({ document, path }) => `${document} ${path}`) };
}

/** Adds a worker to the imported file, and returns the file's errors for Talos `since` and every later version. */
async function laterErrors(text: string, since: string): Promise<readonly string[]> {
  const file = parse(text);
  const worker = { role: 'worker', address: '10.0.4.21/24', mac: '00:23:24:00:00:21', install: { disk: 'nvme' } };
  const errors: string[] = [];

  for (const talos of VERSIONS.slice(VERSIONS.indexOf(since))) {
    const { findings } = await checkedFile(stringify({ ...file, talos, nodes: { ...file.nodes, worker } }), {
      verify,
      secrets: [],
    });
    errors.push(...findings.map(({ message }) => `${talos}: ${message}`));
  }

  return errors;
}

function pathsIn(value: unknown, path: readonly string[] = []): readonly (readonly string[])[] {
  const isMap = typeof value === 'object' && value !== null && !Array.isArray(value);
  return [path, ...(isMap ? Object.entries(value).flatMap(([key, inner]) => pathsIn(inner, [...path, key])) : [])];
}

describe.each(['v1.11.6', 'v1.13.9'])(
  'a Talos %s config is imported unchanged if it lacks a generated setting',
  (talos) => {
    const [legacy] = configValues(generated(talos, [])) ?? [];
    const OPTIONAL =
      /^(machine\.(features(?!\.hostDNS\.enabled)|nodeLabels|kubelet\.d)|cluster\.(discovery(?!\.registries)|apiServer\.a\w+$))/;

    it.each(
      sampled(pathsIn(legacy).filter((path) => OPTIONAL.test(path.join('.')))).map(
        (path) => [path.join('.'), path] as const,
      ),
    )('%s', async (_, path) => {
      const patch = path.reduceRight<object>((inner, key) => ({ [key]: inner }), { $patch: 'delete' });
      const { text, changed } = await importOf(generated(talos, [stringify(patch)]));

      expect({ changed, errors: await laterErrors(text, talos) }, text.slice(text.indexOf('secrets:'))).toEqual({
        changed: [],
        errors: [],
      });
    });
  },
);

const document = (kind: string, body: object): string => stringify({ apiVersion: 'v1alpha1', kind, ...body });
const interfaces = (...list: readonly object[]): string => stringify({ machine: { network: { interfaces: list } } });
const MAC = '00:23:24:00:00:11';
const ROUTE = { network: '0.0.0.0/0', gateway: '10.0.4.1' };
const ADDRESSED = { addresses: [{ address: '10.0.4.11/24' }], routes: [{ gateway: '10.0.4.1' }] };
const FIELDS = { addresses: ['10.0.4.11/24'], routes: [ROUTE] };
const BOND = { mode: '802.3ad', interfaces: ['eno1', 'eno2'], miimon: 100 };

/** Each row holds a title, the user's patches, and the node keys that the import should produce. */
const LEGACY: readonly (readonly [string, readonly string[], object])[] = [
  ['a link by name', [interfaces({ interface: 'eno1', ...FIELDS })], { address: '10.0.4.11', link: 'eno1' }],
  [
    'a link by MAC',
    [interfaces({ deviceSelector: { hardwareAddr: MAC }, ...FIELDS, mtu: 9000 })],
    { address: '10.0.4.11', mac: MAC, links: [{ mac: MAC, mtu: 9000 }] },
  ],
  ['any physical link', [interfaces({ deviceSelector: { physical: true }, ...FIELDS })], { address: '10.0.4.11' }],
  [
    'a link by its driver',
    [interfaces({ deviceSelector: { driver: 'igc' }, ...FIELDS })],
    { address: '10.0.4.11', links: [{ selector: { driver: 'igc' } }] },
  ],
  [
    'DHCP on a bond',
    [interfaces({ interface: 'bond0', dhcp: true, bond: BOND })],
    { address: { reserved: '10.0.4.11' }, link: 'bond0' },
  ],
  [
    'an address on a VLAN',
    [interfaces({ interface: 'eno1', vlans: [{ vlanId: 4, ...FIELDS }] })],
    { address: '10.0.4.11', link: 'eno1.4' },
  ],
  [
    'a second NIC inside the service subnet',
    [interfaces({ interface: 'eno1', ...FIELDS }, { interface: 'eno2', addresses: ['10.100.0.11/24'] })],
    { address: '10.0.4.11' },
  ],
  ['name and time servers', ['machine: { network: { nameservers: [10.0.4.1] }, time: { servers: [10.0.4.1] } }'], {}],
  [
    'a taint without a value, and Flannel by name',
    ['{ machine: { nodeTaints: { spare: ":PreferNoSchedule" } }, cluster: { network: { cni: { name: flannel } } } }'],
    { taints: { spare: ':PreferNoSchedule' } },
  ],
];
const DOCUMENTED: typeof LEGACY = [
  [
    'an alias',
    [
      document('LinkAliasConfig', { name: 'net0', selector: { match: `glob("${MAC}", mac(link.hardware_addr))` } }),
      document('LinkConfig', { name: 'net0', ...ADDRESSED }),
    ],
    { address: '10.0.4.11', mac: MAC, link: 'net0' },
  ],
  [
    'DHCP on a bond alone',
    [
      document('BondConfig', { name: 'bond0', links: ['eno1'], bondMode: 'active-backup' }),
      document('DHCPv4Config', { name: 'bond0' }),
    ],
    { address: { reserved: '10.0.4.11' }, link: 'bond0' },
  ],
  [
    'a DHCP document for each link',
    [document('DHCPv4Config', { name: 'eno1' }), document('DHCPv4Config', { name: 'eno2', routeMetric: 2048 })],
    { address: { reserved: '10.0.4.11' }, link: 'eno1' },
  ],
  [
    'a VLAN with the VIP',
    [
      document('VLANConfig', { name: 'eno1.4', vlanID: 4, parent: 'eno1', ...ADDRESSED }),
      document('Layer2VIPConfig', { name: '10.0.4.100', link: 'eno1.4' }),
    ],
    { address: '10.0.4.11' },
  ],
  [
    'a VIP beside default DHCP',
    [document('Layer2VIPConfig', { name: '10.0.4.100', link: 'eno1' })],
    { address: { unmanaged: '10.0.4.11' }, link: 'eno1' },
  ],
];

describe.each([
  ['v1.11.6', LEGACY],
  ['v1.13.9', [...LEGACY, ...DOCUMENTED]],
  ['v1.14.1', DOCUMENTED],
])('the settings of a Talos %s config become keys that render the same config', (talos, cases) => {
  it.each(sampled(cases))('%s', async (_, patches, keys) => {
    const { text, file, changed } = await importOf(generated(talos, patches));

    expect(file.nodes.cp, text).toMatchObject(keys);
    expect(text).not.toMatch(/\$patch|physical: true, dhcp/);
    expect({ changed, errors: await laterErrors(text, talos) }, text).toEqual({ changed: [], errors: [] });
  });
});

it('if a tunnel has a private key, the links are imported as a patch with a reference to the key', async () => {
  const privateKey = Buffer.alloc(32, 7).toString('base64');
  const tunnel = { interface: 'wg0', addresses: ['10.9.0.1/24'], wireguard: { privateKey } };

  const { text, file, changed } = await importOf(
    generated('v1.13.9', [interfaces({ interface: 'eno1', ...FIELDS }, tunnel)]),
  );

  expect(file.nodes.cp.address).toEqual({ unmanaged: '10.0.4.11' });
  expect(file.network).toMatchObject({ subnet: '10.0.4.0/24', gateway: '10.0.4.1' });
  expect(text).not.toContain(privateKey);
  expect(changed).toEqual([]);
});

it('a config that was generated for Talos 1.11 and runs on 1.14 needs no patch', async () => {
  const { file, changed, findings } = await importOf(generated('v1.11.6', []), { talos: 'v1.14.1' });

  expect(file).toMatchObject({ talos: 'v1.14.1', classes: { controlplane: { role: 'controlplane' } } });
  expect([file.patches, file.classes.controlplane.patches, file.nodes.cp.patches]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
  expect({ changed, findings }).toEqual({ changed: [], findings: [] });
});

it('disabling Flannel and kube-proxy on Talos 1.14 is imported as `network` keys, with no variable for the bundle', async () => {
  const patches = [
    document('KubeFlannelCNIConfig', { $patch: 'delete' }),
    document('KubeProxyConfig', { enabled: false }),
  ];

  const { file, findings, variables, changed } = await importOf(generated('v1.14.1', patches));

  expect(file.network).toMatchObject({ cni: 'none', kubeProxy: false });
  expect({ findings, variables, changed }).toEqual({ findings: [], variables: [], changed: [] });
});

it('a Secrets encryption key with a custom name keeps that name, and its value comes from the bundle', async () => {
  const keys = [{ name: 'key1', secret: bundle.secrets.secretboxencryptionsecret }];
  const config = { resources: [{ providers: [{ secretbox: { keys } }, { identity: {} }], resources: ['secrets'] }] };
  const patches = [
    document('KubeEtcdEncryptionConfig', { $patch: 'delete' }),
    document('KubeEtcdEncryptionConfig', { config }),
  ];

  const { file, findings, changed, text } = await importOf(generated('v1.14.1', patches));

  expect(file.variables).toEqual({ SECRETBOX_KEY: { sops: 'secrets.sops.yaml#secrets.secretboxencryptionsecret' } });
  expect(text).toContain('identity: {}');
  expect({ findings, changed }).toEqual({ findings: [], changed: [] });
});

it.each(['https://k8s.example', 'https://k8s.example/', 'https://k8s.example:443', 'https://10.0.4.11:6443/'])(
  'the endpoint %s is kept verbatim, because it is the token issuer',
  async (endpoint) => {
    const { text, changed } = await importOf(generated('v1.13.9', [], endpoint));

    expect({ changed, errors: await laterErrors(text, 'v1.13.9') }, text).toEqual({ changed: [], errors: [] });
  },
);

it.each([
  'one\n',
  'one',
  'one  \ntwo\t\n',
  'one\n\n\n',
  '---\none\n',
  '  one\ntwo  ',
  'one\n  \ntwo\n',
  'one\r\ntwo\r\n',
  '# *one\n',
])('the file content %j is preserved', async (content) => {
  const files = [{ path: '/var/etc/a', op: 'create', permissions: 0o644, content }];
  const patch = JSON.stringify({ machine: { files }, cluster: { apiServer: { env: { Z: content } } } });

  const { changed, findings } = await importOf(generated('v1.13.9', [patch]));

  expect({ changed, findings }).toEqual({ changed: [], findings: [] });
});

it('the running image is imported as `image` keys, including multi-line values, and META stays on the boot media', async () => {
  const overlay = {
    name: 'rpi_generic',
    image: 'siderolabs/sbc-raspberrypi',
    options: { configTxt: 'gpu_mem=128\nkernel=u-boot.bin\n' },
  };
  const customization = {
    systemExtensions: { officialExtensions: ['siderolabs/zfs', 'siderolabs/btrfs'] },
    meta: [{ key: 12, value: 'a' }],
  };
  const id = 'a'.repeat(64);
  const facts = { name: 'cp', arch: 'arm64', booted: { schematic: id, extensions: ['zfs', 'btrfs'], commandLine: [] } };
  const configs = configsIn({ file: 'cp.yaml', text: generated('v1.13.9', []) }).map((config) => ({
    ...config,
    facts,
  }));
  const schematics = new Map([[id, { overlay, customization }]]);

  const { text } = await importConfigs(
    { configs, schematics, source: 'a test', paths: { bundle: 's.yaml' } },
    { random: quickRandom, verify },
  );

  expect(parse(text).nodes.cp).toMatchObject({
    image: { overlay, extensions: ['zfs', 'btrfs'], arch: 'arm64' },
    boot: { media: { schematic: id } },
  });
});

describe.each(['v1.13.9', 'v1.14.1'])('the install disk on Talos %s', (talos) => {
  const selector = talos === 'v1.13.9' ? ['machine: { install: { diskSelector: { serial: A } } }'] : [];

  it.each([
    ['a config', selector, {}],
    ['a running node', [], { installDisk: { serial: 'B' } }],
    ['a running node with a selector', selector, { installDisk: { serial: 'B' } }],
  ])('is written for %s so that no patch disagrees', async (_, patches, facts) => {
    const { text } = await importOf(generated(talos, patches), facts);

    const { findings } = await loadConfigured({ path: 'cluster.yaml', readFile: () => text });

    expect(findings.filter(({ rule }) => rule === 'overridden-by-patch')).toEqual([]);
  });
});

it.each([undefined, '10.0.4.11/32', '10.0.4.0/24'])(
  'a config with a lower second address and the filter %s is imported unchanged',
  async (subnet) => {
    const interfaces = [
      { interface: 'eth0', addresses: ['10.0.4.11/24'] },
      { interface: 'eth1', addresses: ['10.0.3.11/24'] },
    ];
    const filters = {
      machine: { kubelet: { nodeIP: { validSubnets: [subnet] } } },
      cluster: { etcd: { advertisedSubnets: [subnet] } },
    };
    const patches = [{ machine: { network: { interfaces } } }, ...(subnet === undefined ? [] : [filters])];

    const { changed, text } = await importOf(
      generated(
        'v1.11.6',
        patches.map((patch) => stringify(patch)),
      ),
    );

    expect(changed).toEqual([]);
    expect(text.includes('advertisedSubnets')).toBe(subnet === '10.0.4.0/24');
  },
);

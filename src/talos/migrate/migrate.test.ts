import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseAllDocuments, stringify } from 'yaml';
import { documentValue } from '../../../test/conformance/random-config.ts';
import { documentTable } from '../documents/tables.ts';
import { patchConfig } from '../patch/patch.ts';
import { migrateConfig } from './migrate.ts';
import { NEXT_TALOS } from '../../../test/support/next-release.ts';

const PATCH = `# rack 4
machine:
  certSANs: [10.0.0.1]   # stays as it is
  network:
    # who am I
    hostname: node-1 # on the label
    nameservers:
      - 1.1.1.1 # cloudflare
  # kernel
  sysctls:
    # many maps
    vm.max_map_count: "262144"
cluster:
  # our own network
  network:
    cni: {name: none}
---
apiVersion: v1alpha1
kind: UserVolumeConfig
name:   data   # odd spacing
`;

test('a hostname moves into a document with auto off, with its comments, and nothing else is touched', () => {
  const { changes, text } = migrateConfig(PATCH, { from: 'v1.11.6', to: 'v1.12.11' });

  expect(text).toBe(`# rack 4
machine:
  certSANs: [10.0.0.1]   # stays as it is
  # kernel
  sysctls:
    # many maps
    vm.max_map_count: "262144"
cluster:
  # our own network
  network:
    cni: {name: none}
---
apiVersion: v1alpha1
kind: UserVolumeConfig
name:   data   # odd spacing
---
# who am I
apiVersion: v1alpha1
kind: HostnameConfig
auto: "off"
hostname: node-1 # on the label
---
apiVersion: v1alpha1
kind: ResolverConfig
nameservers:
  - address: 1.1.1.1 # cloudflare
`);
  expect(changes).toEqual([
    { path: 'machine.network.hostname', line: 6, documents: ['HostnameConfig'] },
    { path: 'machine.network.nameservers', line: 7, documents: ['ResolverConfig'] },
  ]);
});

test('for 1.14 the Kubernetes settings move too, and the CNI `none` becomes a deletion of the Flannel document', () => {
  const { notices, text } = migrateConfig(PATCH, { from: '1.11', to: '1.14' });

  expect(text).toContain(
    '---\n# kernel\napiVersion: v1alpha1\nkind: SysctlConfig\nparams:\n  # many maps\n  vm.max_map_count: "262144"\n',
  );
  expect(text).toContain('---\n# our own network\napiVersion: v1alpha1\nkind: KubeFlannelCNIConfig\n$patch: delete\n');
  expect(text).toMatch(/^# rack 4\nmachine:\n {2}certSANs: \[10\.0\.0\.1\] {3}# stays as it is\n---\n/);
  expect(notices).toEqual([]);
});

test('comments inside a converted value move above the new document', () => {
  const text =
    'machine:\n  network:\n    extraHostEntries:\n      - ip: 10.0.0.9 # the NAS\n        aliases: [nas] # short\n';

  expect(migrateConfig(text, { from: '1.11', to: '1.12' }).text).toBe(
    '# the NAS\n# short\napiVersion: v1alpha1\nkind: StaticHostConfig\nname: 10.0.0.9\nhostnames:\n  - nas\n',
  );
});

test('a value that uses a YAML anchor stays, with a notice', () => {
  const text = 'machine:\n  env: &e {A: b}\n  sysctls: *e\n';

  const { notices, ...rest } = migrateConfig(text, { from: '1.12', to: '1.14' });

  expect(rest).toEqual({ text, changes: [] });
  expect(notices.map(({ path }) => path)).toEqual(['machine.env', 'machine.sysctls']);
});

const INTERFACES = `machine:
  network:
    interfaces:
      - deviceSelector: {permanentAddr: "00:23:24:AA:BB:01"}
        addresses: [10.0.4.101/24]
        routes: [{network: 0.0.0.0/0, gateway: 10.0.4.1}]
        vip: {ip: 10.0.4.100}
      - interface: bond0
        bond: {interfaces: [enp1s0, enp2s0], mode: 802.3ad}
        vlans: [{vlanId: 20, dhcp: true, mtu: 1400}]
`;

test('network interfaces stay unless link documents are requested, and the loss of default DHCP is reported', () => {
  const kept = migrateConfig(INTERFACES, { from: '1.11', to: '1.12' });
  const linked = migrateConfig(INTERFACES, { from: '1.11', to: '1.12', links: true });

  expect(kept.text).toBe(INTERFACES);
  expect(kept.notices[0]?.message).toContain('default DHCP');
  expect(parseAllDocuments(linked.text).map((document): unknown => document.toJS())).toEqual([
    {
      apiVersion: 'v1alpha1',
      kind: 'LinkAliasConfig',
      name: 'net0',
      selector: { match: 'mac(link.permanent_addr) == "00:23:24:aa:bb:01"' },
    },
    {
      apiVersion: 'v1alpha1',
      kind: 'LinkConfig',
      name: 'net0',
      up: true,
      addresses: [{ address: '10.0.4.101/24' }],
      routes: [{ gateway: '10.0.4.1' }],
    },
    { apiVersion: 'v1alpha1', kind: 'Layer2VIPConfig', name: '10.0.4.100', link: 'net0' },
    {
      apiVersion: 'v1alpha1',
      kind: 'BondConfig',
      name: 'bond0',
      links: ['enp1s0', 'enp2s0'],
      bondMode: '802.3ad',
      up: true,
    },
    { apiVersion: 'v1alpha1', kind: 'VLANConfig', name: 'bond0.20', vlanID: 20, parent: 'bond0', up: true, mtu: 1400 },
    { apiVersion: 'v1alpha1', kind: 'DHCPv4Config', name: 'bond0.20' },
  ]);
  expect(linked.notices.map(({ message }) => message)).toEqual([
    expect.stringContaining('only links with a DHCPv4Config'),
  ]);
});

test('all interfaces stay if any of their settings cannot be migrated', () => {
  const { notices, text } = migrateConfig(`${INTERFACES}      - {interface: wg0, wireguard: {privateKey: x}}\n`, {
    from: '1.11',
    to: '1.12',
    links: true,
  });

  expect(text).toContain('interface: bond0');
  expect(notices.map(({ message }) => message)).toEqual(['is not migrated: wireguard has to be carried over by hand']);
});

test('migrating a second time changes nothing', () => {
  const once = migrateConfig(PATCH, { from: '1.11', to: '1.14' });

  expect(migrateConfig(once.text, { from: '1.14', to: '1.14' })).toEqual({ text: once.text, changes: [], notices: [] });
});

test('a moved field merges into an existing document, whose own values win', () => {
  const text =
    'machine: {sysctls: {a: "1"}, network: {hostname: old}}\n---\napiVersion: v1alpha1\nkind: HostnameConfig\nhostname: new\n';

  const migrated = migrateConfig(text, { from: '1.11', to: '1.12' });

  expect(migrated.text).toBe(
    'machine: {sysctls: {a: "1"}}\n---\napiVersion: v1alpha1\nkind: HostnameConfig\nhostname: new\nauto: "off"\n',
  );
  expect(migrated.notices.map(({ path }) => path)).toEqual(['hostname']);
});

test('moved map entries are added to the map of an existing document', () => {
  const text =
    'machine:\n  sysctls:\n    a: "1"\n    b: "2"\n---\napiVersion: v1alpha1\nkind: SysctlConfig\nparams:\n  b: "3"\n';

  const { text: migrated, notices } = migrateConfig(text, { from: '1.13', to: '1.14' });

  expect(migrated).toBe('apiVersion: v1alpha1\nkind: SysctlConfig\nparams:\n  b: "3"\n  a: "1"\n');
  expect(notices.map(({ path }) => path)).toEqual(['params.b']);
});

test('two entries for one address become one document with all names', () => {
  const text =
    'machine:\n  network:\n    extraHostEntries:\n      - { ip: 10.0.0.9, aliases: [a] }\n      - { ip: 10.0.0.9, aliases: [b, a] }\n';

  const { text: migrated } = migrateConfig(text, { from: '1.11', to: '1.12' });

  expect(parseAllDocuments(migrated).map((document) => document.toJS())).toEqual([
    { apiVersion: 'v1alpha1', kind: 'StaticHostConfig', name: '10.0.0.9', hostnames: ['a', 'b'] },
  ]);
});

test('a password that looks like a number is preserved', () => {
  const text = 'machine: { registries: { config: { r.lan: { auth: { username: me, password: 20240115 } } } } }\n';

  expect(migrateConfig(text, { from: '1.11', to: '1.12' }).text).toMatch(
    /kind: RegistryAuthConfig\nname: r.lan\nusername: me\npassword: 20240115\n/,
  );
});

test('dropping legacyBIOSSupport is reported', () => {
  const text = 'machine: { install: { disk: /dev/sda, legacyBIOSSupport: true } }\n';

  const { notices } = migrateConfig(text, { from: '1.13', to: '1.14' });

  expect(notices.map(({ message }) => message)).toEqual([expect.stringContaining('legacyBIOSSupport is dropped')]);
});

test('a field without a successor and a JSON patch both stay unchanged, with a notice', () => {
  const kubelet = migrateConfig('machine:\n  kubelet:\n    extraMounts: []\n    extraArgs: {v: "2"}\n', {
    from: '1.13',
    to: '1.14',
  });
  const json = migrateConfig('[{"op": "remove", "path": "/cluster/proxy"}]', { from: '1.11', to: '1.12' });

  expect(kubelet.text).toBe(
    'machine:\n  kubelet:\n    extraMounts: []\n---\napiVersion: v1alpha1\nkind: KubeletConfig\nextraArgs: {v: "2"}\n',
  );
  expect(kubelet.notices.map(({ line, path }) => `${line} ${path}`)).toEqual(['3 machine.kubelet.extraMounts']);
  expect(json).toMatchObject({ changes: [], notices: [{ path: '' }] });
});

test('a migrated patch has the same effect on a 1.14 config as the original had on an older config', () => {
  const base =
    'apiVersion: v1alpha1\nkind: HostnameConfig\nauto: stable\n---\napiVersion: v1alpha1\nkind: KubeFlannelCNIConfig\n';

  const { text } = patchConfig(base, [migrateConfig(PATCH, { from: '1.11', to: '1.14' }).text], '1.14');

  expect(parseAllDocuments(text).map((document) => document.get('kind'))).toEqual([
    undefined,
    'HostnameConfig',
    'UserVolumeConfig',
    'ResolverConfig',
    'SysctlConfig',
  ]);
  expect(text).toContain("auto: 'off'\nhostname: node-1\n");
});

test('migrating any v1alpha1 document produces only keys and structures that the new Talos knows', async () => {
  const legacy = documentValue(documentTable('1.13'), 'v1alpha1');

  await fc.assert(
    fc.property(legacy, fc.boolean(), fc.constantFrom('1.13', '1.14'), (value, isFlow, to) => {
      const text = isFlow ? JSON.stringify(value) : stringify(value, { version: '1.1', lineWidth: 0 });

      const { notices } = migrateConfig(text, { from: '1.13', to });

      // Ignore invalid values: the new document may reject random input, such as "yes" for a subnet.
      expect(
        notices.filter(({ message }) => /unknown here|expected a (?:map|list)|does not know/.test(message)),
      ).toEqual([]);
    }),
    { numRuns: 300 },
  );
});

test("settings that are newer than Ichor's tables stay unchanged, with a notice", () => {
  const text =
    'machine:\n  network: {hostname: a}\n  quantum: 1\n---\napiVersion: v1alpha1\nkind: QuantumConfig\nname: q\n';

  const { notices, text: after } = migrateConfig(text, { from: '1.11', to: NEXT_TALOS });

  expect(after).toContain('quantum: 1');
  expect(after).toContain('kind: QuantumConfig');
  expect(notices.map(({ path, line }) => `${path}@${line}`)).toEqual(['v1alpha1 machine.quantum@3', 'QuantumConfig@5']);
});

test("a field deletion becomes a deletion of the field's successor, or stays with a notice", () => {
  const migrate = (field: string) =>
    migrateConfig(`cluster: {${field}: {$patch: delete}}\n`, { from: 'v1.11.6', to: 'v1.14.1' });
  const plugins = migrateConfig('cluster:\n  apiServer:\n    # ours\n    admissionControl: {$patch: delete}\n', {
    from: 'v1.11.6',
    to: 'v1.14.1',
  });

  expect(plugins.text).toBe(
    '# ours\napiVersion: v1alpha1\nkind: KubeAdmissionControlConfig\nname: PodSecurity\n$patch: delete\n',
  );
  expect(migrate('extraManifests')).toMatchObject({
    text: 'cluster: {extraManifests: {$patch: delete}}\n',
    notices: [{ path: 'cluster.extraManifests', message: expect.stringContaining('$patch: delete') }],
  });
});

test('removing a key without a value moves its comments, but leaves the next section intact', () => {
  const text =
    'machine:\n  udev:\n    rules:\n      # - KERNEL=="a"\n  features:\n    rbac: true\n  time:\n    # ours\n  install:\n    wipe: true\n';

  const migrated = migrateConfig(text, { from: '1.11', to: '1.14' }).text;

  expect(migrated).toMatch(/^machine:\n  features:\n    rbac: true\n/);
  expect(migrated).toContain('  install:\n    wipe: true\n');
});

test('disabled features stay disabled, in a form that every release accepts', () => {
  const off = (text: string, to: string): string => migrateConfig(text, { from: '1.11', to }).text;
  const features =
    'machine: { features: { stableHostname: false, hostDNS: { enabled: false, resolveMemberNames: true } } }\n';

  expect(off(features, '1.12')).toMatch(/kind: HostnameConfig\n\$patch: delete/);
  expect(off('machine: { features: { stableHostname: false }, network: { hostname: a } }\n', '1.12')).toMatch(
    /auto: "?off"?\nhostname: a/,
  );
  expect(migrateConfig(features, { from: '1.11', to: '1.13' }).notices).toMatchObject([
    { path: 'machine.features.hostDNS', message: expect.stringContaining('forwardKubeDNSToHost: false') },
  ]);
  expect(off(features, '1.14')).toMatch(/enabled: false\n +forwardKubeDNSToHost: false\n +resolveMemberNames: false/);
});

test("a patch's kernel arguments stay, with a notice that they need grubUseUKICmdline: false", () => {
  const notices = (install: string) =>
    migrateConfig(`machine: { install: { extraKernelArgs: [a=b]${install} } }\n`, { from: '1.11', to: '1.12' }).notices;

  expect(notices('')).toMatchObject([{ message: expect.stringContaining('grubUseUKICmdline: false') }]);
  expect(notices(', grubUseUKICmdline: false')).toEqual([]);
});

test('file comments, comments of a removed section and commented-out fields are all kept', () => {
  const text =
    '# of the file\n---\n# of the document\n\nmachine:\n  network:\n    disableSearchDomain: true\n    #nameservers: [1.1.1.1]\n';

  const migrated = migrateConfig(text, { from: '1.11', to: '1.12' }).text;

  expect(migrated).toMatch(/^# of the file\n\n# of the document\n\n#nameservers: \[1.1.1.1\]\napiVersion: v1alpha1\n/);
});

test("talhelper's escaped directives stay, with a notice that points to `ichor import talhelper`", () => {
  const text = 'cluster: { apiServer: { admissionControl: { $$patch: delete } } }\n';

  expect(migrateConfig(text, { from: '1.11', to: '1.14' })).toMatchObject({
    text,
    notices: [{ message: expect.stringContaining('ichor import talhelper') }],
  });
});

test('a symlinked install disk is selected through disk.symlinks', () => {
  const patch = 'machine: { install: { disk: /dev/disk/by-id/ata-S6Z1, image: "example.org/installer:v1.14.1" } }\n';

  const { text } = migrateConfig(patch, { from: '1.13', to: '1.14' });

  expect(parseAllDocuments(text).map((document) => document.toJS())).toEqual([
    {
      apiVersion: 'v1alpha1',
      kind: 'UnattendedInstallConfig',
      installer: { image: 'example.org/installer:v1.14.1' },
      provisioning: { diskSelector: { match: '"/dev/disk/by-id/ata-S6Z1" in disk.symlinks' } },
    },
  ]);
});

test.each([
  ['{ serial: S1 }, disk: /dev/sda', 'disk.serial == "S1"'],
  ['{ size: ">= 900KB" }', 'disk.size >= 900u * kB'],
  ['{ model: "WD*" }', 'glob("WD*", disk.model)'],
  ['{ model: "CT1000 [OEM]?" }', 'disk.model == "CT1000 [OEM]?"'],
  ['{ type: ssd, busPath: "/pci0000:00/*" }', '!disk.rotational && glob("/pci0000:00/*", disk.bus_path)'],
])('the old disk selector %s converts to the same expression as in Talos', (selector, expression) => {
  const patch = `machine: { install: { diskSelector: ${selector}, image: "example.org/installer:v1.14.1" } }\n`;

  const [document] = parseAllDocuments(migrateConfig(patch, { from: '1.13', to: '1.14' }).text);

  expect(document?.getIn(['provisioning', 'diskSelector', 'match'])).toBe(
    `${expression} && disk.transport != "" && !disk.readonly && !disk.cdrom`,
  );
});

test('each manifest gets its own document, with a valid and unique name', () => {
  const patch = `cluster:
  extraManifests:
    - https://a.example/a-2.yaml
    - https://a.example/a.yaml
    - https://b.example/a.yaml
    - https://raw.githubusercontent.com/me/approver/main/install.yaml
  inlineManifests:
    - { name: My_Manifest, contents: "a: b" }
    - { name: my manifest, contents: "a: c" }
`;
  const { text } = migrateConfig(patch, { from: 'v1.13.0', to: 'v1.14.1' });
  const names = [...text.matchAll(/^name: (.*)$/gm)].map(([, name]) => name);

  expect(names).toEqual(['a-2', 'a', 'a-3', 'approver-install', 'my-manifest', 'my-manifest-2']);
});

test.each([
  [
    'cluster: { apiServer: { admissionControl: [{ name: PodSecurity, $patch: delete }] } }',
    'KubeAdmissionControlConfig',
    'PodSecurity',
  ],
  ['cluster: { inlineManifests: [{ name: cilium, $patch: delete }] }', 'KubeInlineManifestConfig', 'cilium'],
  ['machine: { kernel: { modules: [{ name: zfs, $patch: delete }] } }', 'KernelModuleConfig', 'zfs'],
  ['machine: { registries: { mirrors: { docker.io: { $patch: delete } } } }', 'RegistryMirrorConfig', 'docker.io'],
  ['machine: { network: { extraHostEntries: [{ ip: 10.0.0.1, $patch: delete }] } }', 'StaticHostConfig', '10.0.0.1'],
])('deleting an entry becomes a document deletion, not a new document: %s', (patch, kind, name) => {
  const { text } = migrateConfig(`${patch}\n`, { from: 'v1.11.0', to: 'v1.14.1' });

  expect(text).toBe(`apiVersion: v1alpha1\nkind: ${kind}\nname: ${name}\n$patch: delete\n`);
});

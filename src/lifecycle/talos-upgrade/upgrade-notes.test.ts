import { expect, test } from 'vitest';
import { loadSound, spoiled } from '../../../test/support/cluster-file.ts';
import type { Edit } from '../../../test/support/linted.ts';
import { once } from '../../base/once.ts';
import { systemRandom } from '../../base/system.ts';
import { generateBundle } from '../../secrets/bundle.ts';
import { read, unread } from '../../observe/facts/observation.ts';
import { renderAll } from '../../observe/machine-config/render-nodes.ts';
import { factsUnread } from '../../observe/observer/node-facts.ts';
import { upgradeNoteFindings } from './upgrade-notes.ts';

const bundle = once(() =>
  generateBundle({ talos: 'v1.13.9', now: new Date(0), random: systemRandom, serviceAccountKey: 'ecdsa-p256' }),
);

async function notes(way: string, edits: readonly Edit[], extensions: readonly string[] = []): Promise<string> {
  const [from = '', to = ''] = way.split(' → ').map((version) => `v${version}`);
  const cluster = await loadSound(spoiled(['v1.13.9', to], ['v1.36.3', 'v1.34.1'], ...edits));
  const facts = { ...factsUnread(''), talos: read(from, ''), extensions: read(extensions, '') };
  const nodes = cluster.nodes.map(({ name }) => ({
    node: name,
    reached: { kind: 'secure', address: '' } as const,
    facts,
  }));
  const input = {
    cluster,
    rendered: renderAll(cluster, { bundle: await bundle(), features: [] }),
    observation: { v: 1, at: 0, nodes, kubernetes: unread<never>('') } as const,
    now: 0,
    digest: (text: string) => text,
  };
  const findings = upgradeNoteFindings(input, new Map(cluster.nodes.map(({ name }) => [name, to])));

  return findings.map(({ severity, message }) => `${severity} ${message}\n`).join('');
}

const network = (line: string): Edit => ['  vip:', `  ${line}\n  vip:`];
const patch = (node: string, text: string): Edit => [`${node}: { `, `${node}: { patches: [${text}], `];
const document = (node: string, kind: string, fields: string): Edit =>
  patch(node, `{ apiVersion: v1alpha1, kind: ${kind}, ${fields} }`);
const volume = (fields: string): Edit =>
  document(
    'w-1',
    'UserVolumeConfig',
    `name: data, provisioning: { diskSelector: { match: "!system_disk" }, minSize: 9GB }${fields}`,
  );
const existing = (fields: string): Edit =>
  document(
    'w-1',
    'ExistingVolumeConfig',
    `name: old, discovery: { volumeSelector: { match: 'volume.name == "xfs"' } }${fields}`,
  );
const etcdRule = (ports: string): Edit =>
  document(
    'cp-1',
    'NetworkRuleConfig',
    `name: etcd, portSelector: { ports: [${ports}], protocol: tcp }, ingress: [{ subnet: 10.0.4.0/24 }]`,
  );
const LEASED: Edit = ['address: 10.0.4.111', 'address: { reserved: 10.0.4.111 }'];
const TO_12 = '1.11.6 → 1.12.11';
const TO_13 = '1.12.11 → 1.13.9';
const TO_14 = '1.13.9 → 1.14.1';
const TO_15 = '1.14.1 → 1.15.0';
const IPVS = document('cp-1', 'KubeProxyConfig', 'mode: ipvs');

test.each<[RegExp, string, has: readonly Edit[], lacks: readonly Edit[]]>([
  [/IPVS.*working\n/, TO_15, [IPVS], [IPVS, document('w-1', 'KernelModuleConfig', 'name: ip_vs')]],
  [/version 4/, TO_15, [document('w-1', 'CRICustomizationConfig', 'name: m, content: "[metrics]"')], []],
  [
    /TPM key.*\(w-1\)/,
    '1.14.8 → 1.14.9',
    [volume(', encryption: { provider: luks2, keys: [{ slot: 0, tpm: {} }] }')],
    [volume('')],
  ],
  [/read-only for pods.*\(w-1\)/, TO_15, [existing(', mount: { readOnly: true }')], [existing('')]],
  [/NTS/, TO_14, [], [network('timeservers: [10.0.4.1]')]],
  [
    /NTS.*w-1\)/,
    TO_14,
    [patch('cp-1', '{ machine: { time: { disabled: true } } }')],
    [patch('w-1', '{ machine: { time: { disabled: true } } }')],
  ],
  [/search domains.*\(w-1\)/, TO_14, [LEASED], []],
  [/search domains/, TO_14, [LEASED], [LEASED, network('searchDomains: [lan]')]],
  [/noexec \(w-1\)/, TO_14, [volume('')], []],
  [/noexec/, TO_14, [volume('')], [volume(', mount: { secure: false }')]],
  [
    /to 2383 \(cp-1,/,
    TO_14,
    [],
    [patch('cp-1', '{ cluster: { etcd: { extraArgs: { listen-metrics-urls: "http://0.0.0.0:2381" } } } }')],
  ],
  [/firewall.*\(cp-1\)/, TO_14, [etcdRule('2379-2380')], [etcdRule('2379-2383')]],
  [/flannel/, TO_14, [], [network('cni: cilium')]],
  [/FlexVolume/, TO_14, [network('cni: { manifests: [https://example.com/calico.yaml] }')], [network('cni: calico')]],
  [/nosuid/, TO_13, [volume('')], []],
  [/name servers/, TO_13, [network('nameservers: ["2001:db8::53"]')], [network('nameservers: [10.0.4.1]')]],
  [/iptables/, TO_12, [network('cni: none')], []],
  [
    /mirrors/,
    TO_12,
    [patch('cp-1', '{ machine: { registries: { mirrors: { gcr.io: { endpoints: ["https://m.example"] } } } } }')],
    [],
  ],
  [/talosconfig/, TO_12, [patch('cp-1', '{ machine: { features: { apidCheckExtKeyUsage: false } } }')], []],
])('the note %s for %s is shown only if the cluster is affected', async (note, way, has, lacks) => {
  expect(await notes(way, has)).toMatch(note);
  expect(await notes(way, lacks)).not.toMatch(note);
});

test.each([
  ['1.13.7 → 1.13.8', 'iscsi-tools', /^warning .*no iSCSI or Longhorn volume attaches.*\n$/],
  ['1.13.9 → 1.13.8', 'iscsi-tools', /^warning .*no iSCSI or Longhorn volume attaches.*\n$/],
  ['1.13.8 → 1.13.7', 'iscsi-tools', /^warning .*older releases refuse.*\n$/],
  ['1.13.7 → 1.13.9', 'iscsi-tools', /^notice .*skips that release.*\n$/],
  ['1.13.8 → 1.13.9', 'iscsi-tools', /^$/],
  ['1.13.7 → 1.13.8', 'zfs', /^$/],
  ['1.12.4 → 1.12.5', 'multipath-tools', /^warning .*do not work/],
  [TO_13, 'nvidia-container-toolkit-lts', /^warning .*CDI.*\n$/],
  [TO_13, 'zfs', /^$/],
  [TO_15, 'nvidia-container-toolkit-lts', /warning .*no container runtime/],
  [TO_15, 'nvidia-open-gpu-kernel-modules-lts', /580 to 620/],
  ['1.11.6 → 1.13.9', 'zfs', /1\.12: ZFS/],
  ['1.13.0 → 1.14.1', 'zfs', /3\.6\.11/],
  [TO_14, 'iscsi-tools', /^(?!.*(3\.6\.11|iSCSI|ghcr))/s],
])('the notes for %s with the extension %s', async (way, extension, expected) => {
  expect(await notes(way, [], [extension])).toMatch(expected);
});

test('an upgrade to 1.14 names the nodes that rely on a mount to load a module', async () => {
  const listed = [document('w-1', 'KernelModuleConfig', 'name: nfsd')];

  expect(await notes(TO_14, listed, ['nfsd'])).toMatch(/no longer loads.*\(cp-1, cp-2, cp-3\)/);
  expect(await notes(TO_14, [], ['uinput'])).not.toContain('no longer loads');
});

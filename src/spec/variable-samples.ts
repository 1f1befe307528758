/** Sample values for `variables`. `check` and rehearsals do not read secrets, so each sample has the format that its patch field requires. */
import type { SourcePosition } from '../base/errors.ts';
import type { Finding } from './finding.ts';
import { type Cluster, wantedIp } from './model.ts';
import { createPatchReader } from './patch-facts.ts';
import type { Path } from './tree.ts';
import { addressAt, isInside, networkOf, parseCidr, type Cidr } from './ip.ts';
import { patchedValues, patchesMention } from './patched.ts';

export const TEXT_SAMPLE = 'sample-of-a-rehearsal';
/** A sample key. It has 32 bytes in base64, because a variable may be a WireGuard key, whose length Talos checks. */
export const KEY_SAMPLE = 'c2FtcGxlLW9mLWEtcmVoZWFyc2FsLS0tLS0tLS0tLS0=';
const IP_SAMPLE = '192.0.2.213';
const MAC_SAMPLE = '00:00:5e:00:53:d5';
const HOST_SAMPLE = `${TEXT_SAMPLE}.invalid`;

/** The first pattern that matches `KIND.KEY.KEY=VALUE` wins. In VALUE, `#` is the variable. */
const SAMPLES_BY_PATTERN: readonly (readonly [RegExp, string])[] = [
  // Rules take a manifest's URL for content that they cannot know.
  [/(inlineManifests\.contents|^KubeInlineManifestConfig\.manifest)=#$/, `https://${HOST_SAMPLE}`],
  [/(logging\.destinations\.endpoint|^KmsgLogConfig\.url)=#$/, `tcp://${HOST_SAMPLE}:514`],
  [/(peers|^EventSinkConfig)\.endpoint=#$/, `${IP_SAMPLE}:51820`],
  [/\.endpoint=#:/, IP_SAMPLE],
  [/(hardware|permanent)Addr=#$|^LinkAliasConfig\..*_addr\) *== *["']#["']|["']#["'], *mac\(/, MAC_SAMPLE],
  [/(install\.disk|disks\.device)=#$|["']#["'] in disk\.symlinks/, `/dev/disk/by-id/${TEXT_SAMPLE}`],
  [/dev_path *== *["']#["']/, `/dev/${TEXT_SAMPLE}`],
  [/(mountPath|mountpoint|files\.path)=#/, `/var/${TEXT_SAMPLE}`],
  [/etcd\.extraArgs\.(heartbeat|election)/, TEXT_SAMPLE],
  [/(endpoints?|urls?|extraManifests)=#/i, `https://${HOST_SAMPLE}`],
  [/(port|mtu|vlanId|metric)=#$|(endpoints?|urls?)=.*:#(\/|$)/i, '1500'],
  [/(addresses(\.address)?|subnets?|allowedIPs|routes\.(network|destination))=#$/i, `${IP_SAMPLE}/32`],
  [/(address(es)?|gateway|nameservers|\.ip|VIPConfig\.name)=#/, IP_SAMPLE],
  [/(enabled|disabled|dhcp|wipe)=#$/, 'true'],
  [/(interval|timeout)=#$/i, '30s'],
  [/(min|max)Size=#$/, '10GiB'],
  [/(endpoints?|urls?|SANs|domains?|servers|hostname|image|labels\..*)=/i, HOST_SAMPLE],
];

/** Returns a sample value for each variable that patches use. */
export function variableSamples(cluster: Cluster): ReadonlyMap<string, string> {
  const uses = variableUses(cluster);
  if (uses.length === 0) return new Map();

  const lan = lanOf(cluster);
  const addresses = ownAddressSamples(cluster, lan);
  const samples = [
    ...uses.map(
      ({ name, setting }) => [name, SAMPLES_BY_PATTERN.find(([pattern]) => pattern.test(setting))?.[1]] as const,
    ),
    ...uses.map((use) => [use.name, networkSample(cluster, use, lan, addresses)] as const),
    ...addresses,
  ];

  return new Map(samples.flatMap(([name, sample]) => (sample === undefined ? [] : [[name, sample] as const])));
}

/** A sample for a value that works only if it agrees with the nodes' addresses. */
function networkSample(
  cluster: Cluster,
  { setting, linkAddress }: VariableUse,
  lan: string,
  addresses: ReadonlyMap<string, string>,
): string | undefined {
  if (/\.(valid|advertised|listen)Subnets=#$/.test(setting)) return lan;
  if (/\.(valid|advertised|listen)Subnets=#\//.test(setting)) return lan.split('/')[0];
  const address = linkAddress?.replace(/\$\{(\w+)\}/, (text, name: string) => addresses.get(name) ?? text);
  const link = setting.endsWith('.routes.gateway=#') ? parseCidr(address ?? lan) : undefined;
  return link && unusedAddress(cluster, link);
}

/** The lowest address of the subnet that the file does not name, so that no rule finds a conflict with the sample. */
function unusedAddress({ nodes, network, endpoint }: Cluster, subnet: Cidr): string | undefined {
  const patched = nodes.flatMap(patchedValues).flatMap(({ text }) => text.split(/[^\da-f.:]+/));
  const used = new Set([network.vip, endpoint.host, ...nodes.map(wantedIp), ...patched]);
  for (let offset = 1; ; offset += 1) {
    const ip = addressAt(subnet, offset);
    if (ip === undefined || !used.has(ip)) return ip;
  }
}

/** If patches alone configure a node's links and none has its address, the first variable in the place of an address stands for it. */
function ownAddressSamples(cluster: Cluster, lan: string): ReadonlyMap<string, string> {
  const samples = new Map<string, string>();
  for (const node of cluster.nodes.filter(({ hasUnmanagedLinks }) => hasUnmanagedLinks)) {
    const ip = wantedIp(node);
    const hasDhcp = patchedValues(node).some(
      ({ kind, keys, text }) => kind === 'DHCPv4Config' || (keys.at(-1) === 'dhcp' && text === 'true'),
    );
    if (ip === undefined || hasDhcp || patchesMention(node, `${ip}/`)) continue;

    const use = variableUses({ ...cluster, nodes: [node] }).find(({ setting }) =>
      /\.addresses(\.address)?=#(\/|$)/.test(setting),
    );
    if (use !== undefined) samples.set(use.name, use.setting.endsWith('#') ? `${ip}/${lan.split('/')[1]}` : ip);
  }

  return samples;
}

/** A subnet with all nodes whose addresses are known. */
function lanOf({ network, nodes }: Cluster): string {
  const ips = nodes.flatMap((node) => wantedIp(node) ?? []);
  const around = [64, 24, 16, 8]
    .flatMap((prefix) => parseCidr(`${ips[0] ?? IP_SAMPLE}/${prefix}`) ?? [])
    .map(networkOf);
  return [network.subnet ?? [], around].flat().find((subnet) => ips.every((ip) => isInside(ip, subnet))) ?? '0.0.0.0/0';
}

/** Drops findings caused by sample values. `render`, `plan` and `apply` validate the real values. */
export function withoutSampleFindings(cluster: Cluster, findings: readonly Finding[]): readonly Finding[] {
  const uses = variableUses(cluster);
  return findings.flatMap((finding) => {
    if (finding.rule === 'patch-unknown-key') return finding;
    if (isAboutSample(finding) || uses.some(({ where }) => isSamePlace(where, finding.where))) return [];

    // Talos' decoder does not say which value of a patch it refuses.
    const suspect = uses.find(({ patch }) => isSamePlace(patch, finding.where));
    if (finding.rule !== 'patch-refused' || suspect === undefined) return finding;

    const hint = `The sample value for \`\${${suspect.name}}\` may be the cause. \`ichor render\` validates the real value.`;
    return { ...finding, severity: 'warning', hint };
  });
}

/** True if the finding quotes a sample value. */
export function isAboutSample({ message }: { readonly message: string }): boolean {
  return [TEXT_SAMPLE, KEY_SAMPLE, IP_SAMPLE, MAC_SAMPLE].some((sample) => message.includes(sample));
}

function isSamePlace(one: SourcePosition | undefined, other: SourcePosition | undefined): boolean {
  return one !== undefined && one.file === other?.file && one.line === other.line && one.column === other.column;
}

interface VariableUse {
  readonly name: string;
  /** `KIND.KEY.KEY=VALUE`, as matched by `SAMPLES_BY_PATTERN`. */
  readonly setting: string;
  /** For a field of a route, the first address of the route's link. */
  readonly linkAddress: string | undefined;
  readonly where: SourcePosition | undefined;
  /** The start of the patch that uses the variable. */
  readonly patch: SourcePosition | undefined;
}

function variableUses({ variables = {}, nodes }: Cluster): readonly VariableUse[] {
  const names = Object.keys(variables);
  if (names.length === 0) return [];

  const read = createPatchReader();
  return [...new Set(nodes.flatMap((node) => read(node).documents))].flatMap((document) =>
    singleLines(document.value, []).flatMap(([path, text]) => {
      const key = [document.kind, ...path.filter((step) => typeof step === 'string')].join('.');
      return names
        .filter((name) => text.includes(`\${${name}}`))
        .map((name) => ({
          name,
          setting: `${key}=${text.replace(`\${${name}}`, '#')}`,
          linkAddress: linkAddressAt(document.value, path),
          where: document.place(path),
          patch: document.patch.origin.where,
        }));
    }),
  );
}

function linkAddressAt(document: unknown, path: Path): string | undefined {
  if (!path.includes('routes')) return undefined;
  const addresses = [...path.slice(0, path.lastIndexOf('routes')), 'addresses'];
  return singleLines(document, []).find(([other]) => addresses.every((step, index) => other[index] === step))?.[1];
}

function singleLines(value: unknown, path: Path): readonly (readonly [Path, string])[] {
  if (typeof value === 'string') return value.trim().includes('\n') ? [] : [[path, value.trim()]];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, item]) =>
    singleLines(item, [...path, Array.isArray(value) ? Number(key) : key]),
  );
}

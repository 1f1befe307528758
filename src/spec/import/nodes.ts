/**
 * Imports `nodes.json`, the machine list that custom render scripts use: `controlplanes` and `workers` (or one list with roles) of `{name,
 * dhcp | address | ip, mac, vmid}`. Keys with no equivalent in the cluster file are reported.
 */
import * as z from 'zod';
import { IchorError } from '../../base/errors.ts';
import { parseJsonFile } from '../../base/json-file.ts';
import { isRecord } from '../../base/record.ts';
import { kubernetesRange, NEWEST } from '../../catalog/versions.ts';
import { tagOf } from '../../catalog/version.ts';
import { parseIp } from '../ip.ts';
import type { DraftNode } from './draft.ts';
import { factorOutSharedValues } from './factored.ts';
import type { ImportNote } from './note.ts';
import type { PlainMap } from './plain-yaml.ts';
import { secretsOfDocuments } from './hidden-values.ts';
import { sharedSubnet, withoutPrefix } from './subnet.ts';
import { specText } from './write-spec.ts';
import { clusterNameOf } from './cluster-name.ts';
import { freeNodeName, nodeNameOf } from './node-name.ts';

/** Also accepts numeric strings, which spreadsheets and templates produce. */
const number = z.union([z.int(), z.string().regex(/^\d+$/).transform(Number)], 'expected a whole number');

const machine = z.looseObject({
  name: z.string().optional(),
  hostname: z.string().optional(),
  role: z.string().optional(),
  dhcp: z.string().optional(),
  address: z.string().optional(),
  ip: z.string().optional(),
  mac: z.string().optional(),
  vmid: number.optional(),
  disk: z.string().optional(),
});
type NodeEntry = z.output<typeof machine>;

const list = z.array(machine);
const file = z.looseObject({
  name: z.string().optional(),
  cluster: z.string().optional(),
  endpoint: z.string().optional(),
  talos: z.string().optional(),
  kubernetes: z.string().optional(),
  control_plane_vip: z.string().optional(),
  vip: z.string().optional(),
  gateway: z.string().optional(),
  headscale_login_server: z.string().optional(),
  controlplanes: list.optional(),
  control_planes: list.optional(),
  workers: list.optional(),
  nodes: list.optional(),
});

const MACHINE_KEYS = ['name', 'hostname', 'role', 'dhcp', 'address', 'ip', 'mac', 'vmid', 'disk'];
const FILE_KEYS = [
  'name',
  'cluster',
  'endpoint',
  'talos',
  'kubernetes',
  'control_plane_vip',
  'vip',
  'gateway',
  'headscale_login_server',
  'controlplanes',
  'control_planes',
  'workers',
  'nodes',
];

export interface NodesImport {
  readonly text: string;
  readonly notes: readonly ImportNote[];
  /** Secrets in the list, which must never be shown. */
  readonly secrets: readonly string[];
}

export function importNodes(text: string, name: string): NodesImport {
  const read = parseNodesFile(text, name);
  const notes: ImportNote[] = [];
  const note: AddNote = (place, kind, what, reason) =>
    void notes.push({ kind, place: `${name}: ${place}`, what, reason });

  for (const key of Object.keys(read))
    if (!FILE_KEYS.includes(key))
      note(key, 'lost', `\`${key}\``, 'the cluster file has no such key; a feature or a patch may replace it');

  const machines = [
    ...rows(read['controlplanes'], 'controlplane'),
    ...rows(read['control_planes'], 'controlplane'),
    ...rows(read['workers'], 'worker'),
    ...rows(read['nodes'], undefined),
  ];
  const nodes = machines.map(withName(note)).map(({ row, name: own }) => draftOf(row, own, note));
  if (nodes.length === 0)
    throw new IchorError('invalid-input', `${name} lists no machine`, {
      hint: 'Expected `controlplanes`, `workers` or `nodes`.',
    });

  // Ichor searches this subnet for machines.
  const subnet = sharedSubnet(nodes);
  const first = nodes.find(({ role }) => role === 'controlplane');
  const vipKey = read['control_plane_vip'] === undefined ? 'vip' : 'control_plane_vip';
  const vip = read[vipKey];
  const isVip = typeof vip === 'string' && parseIp(vip) !== undefined;
  if (typeof vip === 'string' && !isVip) note(vipKey, 'lost', JSON.stringify(vip), 'it is not an IP address');
  const talos = typeof read['talos'] === 'string' ? read['talos'] : NEWEST.patch;
  const host = isVip ? vip : first === undefined ? 'CHANGE-ME' : ipOf(first.values);
  note(
    'endpoint, versions, install disks',
    'check',
    'settings missing from the machine list',
    'typical defaults were filled in; review each before `ichor apply`',
  );
  const values = {
    ichor: 1,
    name: clusterNameOf(String(read['name'] ?? read['cluster'] ?? 'cluster')),
    endpoint:
      typeof read['endpoint'] === 'string'
        ? read['endpoint']
        : `https://${host?.includes(':') === true ? `[${host}]` : host}:6443`,
    talos: tagOf(talos),
    kubernetes: tagOf(
      typeof read['kubernetes'] === 'string'
        ? read['kubernetes']
        : (kubernetesRange(talos).default ?? `${kubernetesRange(talos).newest}.0`),
    ),
    secrets: 'secrets.sops.yaml',
    ...importedTailscaleFeature(read['headscale_login_server'], note),
    ...((isVip || subnet !== undefined || typeof read['gateway'] === 'string') && {
      network: {
        ...(subnet !== undefined && { subnet }),
        ...(typeof read['gateway'] === 'string' && { gateway: read['gateway'] }),
        ...(isVip && { vip }),
      },
    }),
  };
  const drafts = subnet === undefined ? nodes : nodes.map((node) => withoutPrefix(node, subnet));
  const draft = { header: [`Imported from ${name}.`], values, nodes: drafts, patches: [], comments: {} };

  return { text: specText(factorOutSharedValues(draft)), notes, secrets: secretsOfDocuments([read]) };
}

function importedTailscaleFeature(loginServer: unknown, note: AddNote): PlainMap {
  if (typeof loginServer !== 'string') return {};

  note(
    'headscale_login_server',
    'check',
    '`features.tailscale`',
    'set TS_AUTHKEY in the environment, or refer to an encrypted file',
  );

  return { features: { tailscale: { loginServer, authKey: { env: 'TS_AUTHKEY' } } } };
}

function parseNodesFile(text: string, name: string): PlainMap {
  const json = withoutNulls(parseJsonFile(text, name, 'Correct the JSON file, and import again.'));
  const result = file.safeParse(Array.isArray(json) ? { nodes: json } : json);
  if (!result.success)
    throw new IchorError('invalid-input', `${name}: ${problemsText(result.error)}`, {
      hint: 'Expected `controlplanes` and `workers`, each a list of {name, dhcp or address, mac}.',
    });

  return result.data;
}

function withoutNulls(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutNulls);
  if (!isRecord(value)) return value ?? undefined;
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, inner]) => (inner === null ? [] : [[key, withoutNulls(inner)]])),
  );
}

function problemsText({ issues }: z.ZodError): string {
  return issues
    .map(({ path, message }) => [path.map(String).join('.'), message].filter((part) => part !== '').join(': '))
    .join('; ');
}

interface Row {
  readonly entry: NodeEntry;
  readonly role: DraftNode['role'];
  readonly place: string;
}

function rows(entries: unknown, role: DraftNode['role'] | undefined): readonly Row[] {
  const read = list.safeParse(entries ?? []);
  const key = role === undefined ? 'nodes' : `${role}s`;

  return (read.success ? read.data : []).map((entry, index) => ({
    entry,
    role: role ?? (/^(control-?plane|master|cp|server)/i.test(entry.role ?? '') ? 'controlplane' : 'worker'),
    place: `${key}[${index}]`,
  }));
}

type AddNote = (place: string, kind: ImportNote['kind'], what: string, reason: string) => void;

/** Makes names unique, because a duplicate would overwrite the earlier node. */
function withName(note: AddNote): (row: Row, index: number) => { readonly row: Row; readonly name: string } {
  const taken = new Set<string>();
  return (row, index) => {
    const { name: originalName = row.entry.hostname ?? `node-${index + 1}` } = row.entry;
    const name = freeNodeName(nodeNameOf(originalName, `node-${index + 1}`), (one) => taken.has(one));
    taken.add(name);

    if (name !== originalName)
      note(
        `${row.place}.name`,
        'changed',
        originalName,
        `the node is renamed to \`${name}\`, because a node name must be a unique host name`,
      );

    return { row, name };
  };
}

function draftOf({ entry, role, place }: Row, name: string, note: AddNote): DraftNode {
  for (const key of Object.keys(entry))
    if (!MACHINE_KEYS.includes(key))
      note(`${place}.${key}`, 'lost', JSON.stringify(entry[key]), 'the cluster file has no such key for a node');

  const fixed = entry.address ?? entry.ip;
  const address =
    fixed ?? (entry.dhcp === undefined || parseIp(entry.dhcp) === undefined ? 'dhcp' : { reserved: entry.dhcp });
  if (entry.dhcp !== undefined && fixed !== undefined)
    note(`${place}.dhcp`, 'lost', entry.dhcp, 'the node has a fixed address');

  if (entry.disk === undefined)
    note(
      `${place}`,
      'check',
      `${name} has no install disk`,
      'the list does not specify a disk; `ichor discover` lists the disks of a machine',
    );

  return {
    name,
    role,
    values: {
      address,
      ...(entry.mac !== undefined && { mac: entry.mac }),
      ...(entry.disk !== undefined && { install: { disk: entry.disk } }),
      ...(entry.vmid !== undefined && { proxmox: { vmid: entry.vmid } }),
    },
    sharedPatches: [],
    patches: [],
  };
}

function ipOf(values: PlainMap): string | undefined {
  const { address } = values;
  if (typeof address === 'string') return address.split('/')[0];
  return typeof address === 'object' && address !== null && 'reserved' in address
    ? String(address.reserved)
    : undefined;
}

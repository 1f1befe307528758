/**
 * Finds and reads every node of a running cluster, starting from a talosconfig. Talos discovery, etcd and Kubernetes each list nodes. All three
 * are queried, because any of them may be disabled or down.
 */
import { IchorError, messageOf } from '../../base/errors.ts';
import type { Random } from '../../base/system.ts';
import { futurePatchOf, NEWEST } from '../../catalog/versions.ts';
import type { KubernetesConnector, KubernetesSession } from '../../kubernetes/port.ts';
import { inspectCertificate } from '../../pki/inspect.ts';
import { issueKubernetesClientCertificate } from '../../pki/issue.ts';
import { bundleFromMachineConfig } from '../../secrets/bundle-extract.ts';
import { decodePair, decodePem } from '../../secrets/bundle.ts';
import { effectiveConfigOf } from '../../spec/import/config-keys.ts';
import type { MachineConfig } from '../../spec/import/machine-configs.ts';
import type { ImportNote } from '../../spec/import/note.ts';
import { hostOfUrl, parseIp } from '../../spec/ip.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import {
  TALOS_API_PORT,
  type TalosConnector,
  type TalosCredentials,
  type TalosNodeSession,
  type TalosTarget,
} from '../../talos-api/port.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { memberKind } from '../../talos-api/resources/members.ts';
import { encodeDocumentsFor } from '../../talos/documents-text.ts';
import type { RunningAddons } from './addons/addon-keys.ts';
import { readAddons } from './addons/read-addons.ts';
import type { ConfigsInput } from './from-configs.ts';
import { readNode, type RunningNode } from './read-node.ts';
import { schematicEntries } from './schematics.ts';

export interface ClusterAccess {
  readonly talos: TalosConnector;
  readonly kubernetes: KubernetesConnector;
  readonly credentials: TalosCredentials;
  /** `HOST` or `HOST:PORT`, as in a talosconfig. */
  readonly endpoints: readonly string[];
  /** Nodes to read in addition to those that the cluster lists. */
  readonly nodes: readonly string[];
  /** If true, an unreachable node is skipped with a note instead of failing the import. */
  readonly skipsUnreachable: boolean;
  /** Names a file of the user that gives access without the talosconfig, with its commands. */
  readonly otherWayIn?: () => string | undefined;
  readonly now: Date;
  readonly random: Random;
  readonly signal: AbortSignal;
}

/** A node as listed by discovery, etcd, Kubernetes or the user. */
interface ListedNode {
  readonly name: string;
  readonly addresses: readonly string[];
}

const PARALLEL = 16;

export async function readCluster(access: ClusterAccess): Promise<Omit<ConfigsInput, 'paths'>> {
  const entry = await readFirstReachableNode(access);
  const nodes = [entry.node];
  const failures = new Map<ListedNode, string>();
  const notes: ImportNote[] = [];
  const readOthers = async (named: readonly ListedNode[]): Promise<void> => {
    const fresh = distinctNodes(named).filter(
      (one) =>
        !nodes.some((node) => isSameNode(one, toListedNode(node))) &&
        ![...failures.keys()].some((other) => isSameNode(one, other)),
    );
    for (const [one, found] of await tryReadNodes(access, fresh, entry.target)) {
      if (typeof found === 'string') failures.set(one, found);
      else if (!nodes.some((node) => isSameNode(toListedNode(found), toListedNode(node)))) nodes.push(found);
    }
  };
  const hosts = [...access.endpoints.map((text) => parseTalosTarget(text).host), ...access.nodes];
  await readOthers(
    await withTalosSession(access, entry.target, undefined, (session) => listDiscoveryMembers(session, access)),
  );
  const plane = nodes.find(({ config }) => config.role === 'controlplane');
  if (plane !== undefined) await readOthers(await listRegisteredNodes(access, { plane, entry: entry.target }, notes));
  const listed = new Set(failures.keys());
  await readOthers(hosts.map((host) => ({ name: host, addresses: [host] })));
  // Ignore unreachable hosts that only the talosconfig lists: they may be load balancers or removed nodes.
  const missing = [...failures].filter(([one]) => listed.has(one) || access.nodes.includes(one.name));
  return {
    ...toConfigsInput(nodes, [...notes, ...missingNotes(missing, access)]),
    addons: await readRunningAddons(access, nodes),
  };
}

/**
 * Reads the add-ons through the first control plane that answers. A failure only adds a note, so that the import works while Kubernetes is
 * down.
 */
async function readRunningAddons(access: ClusterAccess, nodes: readonly RunningNode[]): Promise<RunningAddons> {
  let why = 'no control plane answers';
  for (const { config } of nodes.filter((node) => node.config.role === 'controlplane')) {
    try {
      return await withKubernetes(access, config, ({ objects }) =>
        readAddons(objects, effectiveConfigOf(config).kubernetes, access.signal),
      );
    } catch (failure) {
      if (!(failure instanceof IchorError) || access.signal.aborted) throw failure;
      why = failure.message;
    }
  }
  const reason = `they could not be read (${why}). Set \`network.cni\` and \`gitops\` before a rebuild`;
  return {
    installations: [],
    notes: [{ kind: 'lost', place: 'Kubernetes', what: 'the CNI and the GitOps tool', reason }],
  };
}

function toListedNode({ hostname, addresses, config }: RunningNode): ListedNode {
  const { vips } = effectiveConfigOf(config);
  return {
    name: hostname,
    addresses: addresses.filter((ip) => ip === config.address || (!vips.includes(ip) && !LOCAL.test(ip))),
  };
}

/** Addresses that are identical on every node: Talos' host DNS and node-local caches. */
const LOCAL = /^(169\.254\.|fd54:616c:6f73:)/;

function isSameNode(one: ListedNode, other: ListedNode): boolean {
  return one.name === other.name || one.addresses.some((ip) => other.addresses.includes(ip));
}

function distinctNodes(named: readonly ListedNode[]): readonly ListedNode[] {
  return named.filter((one, index) => named.findIndex((other) => one.name === other.name) === index);
}

function parseTalosTarget(text: string): TalosTarget {
  const [, bracketed, plain, port] = /^(?:\w+:\/\/)?(?:\[(.+)\]|([^:]+))(?::(\d+))?$/.exec(text) ?? [];
  const host = parseIp(text) === undefined ? (bracketed ?? plain ?? text) : text;
  return { node: host, host, port: port === undefined ? TALOS_API_PORT : Number(port) };
}

async function withTalosSession<T>(
  access: ClusterAccess,
  target: TalosTarget,
  via: TalosTarget | undefined,
  task: (session: TalosNodeSession) => Promise<T>,
): Promise<T> {
  const session = access.talos.secure(target, access.credentials, via === undefined ? {} : { via });
  try {
    return await task(session);
  } finally {
    session.close();
  }
}

async function readFirstReachableNode(
  access: ClusterAccess,
): Promise<{ readonly target: TalosTarget; readonly node: RunningNode }> {
  const reasons: IchorError[] = [];
  for (const target of [...access.endpoints, ...access.nodes].map(parseTalosTarget)) {
    try {
      return {
        target,
        node: await withTalosSession(access, target, undefined, (session) => readNode(session, access)),
      };
    } catch (reason) {
      if (isTalosError(reason, 'permission-denied'))
        throw new IchorError(
          'refused',
          `this talosconfig is not allowed to read the machine config of ${target.host}`,
          {
            hint: 'Use a talosconfig with the role os:admin.',
            cause: reason,
          },
        );
      if (!isTalosError(reason) || access.signal.aborted) throw reason;
      reasons.push(reason);
    }
  }
  const [first] = reasons;
  if (first === undefined)
    throw new IchorError('invalid-input', 'the talosconfig has no endpoints', {
      hint: 'Pass the address of a control plane with --endpoints.',
    });
  // The date is checked only now, since this computer's clock may be the wrong one.
  const { notAfter } = inspectCertificate(access.credentials.certPem);
  if (notAfter < access.now)
    throw new IchorError(
      first.code,
      `the certificate of this talosconfig expired on ${notAfter.toISOString().slice(0, 10)}, so no node accepts it`,
      {
        hint:
          access.otherWayIn?.() ??
          'A control plane’s machine config or the secrets bundle gives access too: `ichor check FILE` prints the commands for either.',
        cause: first,
      },
    );
  throw new IchorError(first.code, `no endpoint answers: ${reasons.map(messageOf).join('; ')}`, {
    hint: first.hint ?? 'Pass the address of a control plane with --endpoints.',
  });
}

async function tryReadNodes(
  access: ClusterAccess,
  all: readonly ListedNode[],
  entry: TalosTarget,
): Promise<ReadonlyMap<ListedNode, RunningNode | string>> {
  const found = new Map<ListedNode, RunningNode | string>();
  const waiting = all.values();
  const work = async (): Promise<void> => {
    for (const one of waiting) found.set(one, await tryReadNode(access, one, entry));
  };
  await Promise.all(Array.from({ length: PARALLEL }, work));
  return found;
}

/** Reads a node directly, then through the endpoint as talosctl does. Returns the error message if both fail. */
async function tryReadNode(
  access: ClusterAccess,
  { addresses }: ListedNode,
  entry: TalosTarget,
): Promise<RunningNode | string> {
  const reasons: string[] = [];
  for (const via of [undefined, entry]) {
    for (const target of addresses.map(parseTalosTarget)) {
      try {
        return await withTalosSession(access, target, via, (session) => readNode(session, access));
      } catch (reason) {
        if (!isTalosError(reason) || access.signal.aborted) throw reason;
        reasons.push(messageOf(reason));
      }
    }
  }
  return reasons[0] ?? 'it has no address';
}

/** Lists the nodes known to Talos cluster discovery. Empty if discovery is disabled. */
async function listDiscoveryMembers(session: TalosNodeSession, access: ClusterAccess): Promise<readonly ListedNode[]> {
  const all = await readAll(session, memberKind, access);
  return all.map(({ hostname, addresses }) => ({ name: hostname.split('.')[0] ?? hostname, addresses }));
}

/** Lists etcd members and Kubernetes Nodes. Adds a note if either list cannot be read. */
async function listRegisteredNodes(
  access: ClusterAccess,
  { plane, entry }: { readonly plane: RunningNode; readonly entry: TalosTarget },
  notes: ImportNote[],
): Promise<readonly ListedNode[]> {
  const target = parseTalosTarget(plane.config.address ?? entry.host);
  const etcd = async (): Promise<readonly ListedNode[]> => {
    const list = await withTalosSession(access, target, target.host === entry.host ? undefined : entry, (session) =>
      session.etcdMemberList({}, access),
    );
    return list.map(({ hostname, peerUrls }) => ({
      name: hostname || (peerUrls[0] ?? ''),
      addresses: peerUrls.map(hostOfUrl),
    }));
  };
  const sources = [
    ['Kubernetes', () => kubernetesNodes(access, plane.config)],
    ['etcd', etcd],
  ] as const;
  const found = await Promise.all(
    sources.map(([place, ask]) =>
      ask().catch((reason: unknown) => {
        if (!(reason instanceof IchorError) || access.signal.aborted) throw reason;
        notes.push({
          kind: 'check',
          place,
          what: 'its list of nodes',
          reason: `it could not be read (${reason.message}). If a node is missing from the cluster file, add it with --nodes`,
        });
        return [];
      }),
    ),
  );
  return found.flat();
}

async function kubernetesNodes(access: ClusterAccess, plane: MachineConfig): Promise<readonly ListedNode[]> {
  const all = await withKubernetes(access, plane, (session) => session.nodes({ signal: access.signal }));
  return all
    .filter(({ osImage = 'Talos' }) => osImage.startsWith('Talos'))
    .map(({ name, internalIps }) => ({ name, addresses: internalIps }));
}

async function withKubernetes<T>(
  access: ClusterAccess,
  plane: MachineConfig,
  task: (session: KubernetesSession) => Promise<T>,
): Promise<T> {
  const extraction = bundleFromMachineConfig(
    encodeDocumentsFor(plane.documents, futurePatchOf(NEWEST.minor)),
    plane.file,
  );
  if (extraction.kind !== 'bundle') throw new IchorError('failed', extraction.explanation);
  const authority = extraction.bundle.certs.k8s;
  const { crt, key } = await issueKubernetesClientCertificate(decodePair(authority), {
    now: access.now,
    random: access.random,
    ttlMs: 15 * 60_000,
  });
  const target = { host: plane.address ?? '', port: effectiveConfigOf(plane).kubernetes.apiPort };
  const session = access.kubernetes.connect(target, { caPem: decodePem(authority.crt), certPem: crt, keyPem: key });
  try {
    return await task(session);
  } finally {
    session.close();
  }
}

function missingNotes(
  missing: readonly (readonly [ListedNode, string])[],
  { skipsUnreachable }: ClusterAccess,
): readonly ImportNote[] {
  if (missing.length > 0 && !skipsUnreachable)
    throw new IchorError(
      'unreachable',
      `not every node answers:${missing.map(([{ name }, why]) => `\n  ${name}: ${why}`).join('')}`,
      {
        hint: 'Nothing was written. Bring these nodes back online, or omit them with --skip-unreachable.',
      },
    );
  return missing.map(([{ name }, why]) => ({
    kind: 'lost',
    place: name,
    what: 'the node',
    reason: `it does not answer (${why}); add it to the file by hand`,
  }));
}

function toConfigsInput(found: readonly RunningNode[], notes: readonly ImportNote[]): Omit<ConfigsInput, 'paths'> {
  const order = new Intl.Collator('en', { numeric: true });
  const nodes = found.toSorted(
    (left, right) => order.compare(left.config.role, right.config.role) || order.compare(left.hostname, right.hostname),
  );
  const schematics = nodes.flatMap(({ config, schematic = '' }) => {
    const [[, content] = []] = schematicEntries(schematic);
    const id = config.facts?.booted?.schematic;
    return id === undefined || content === undefined ? [] : [[id, content] as const];
  });
  return {
    configs: withoutSharedUuids(nodes.map(({ config }) => config)),
    source: 'the running nodes',
    schematics: new Map(schematics),
    notes: [...notes, ...nodes.flatMap(nodeNotes)],
  };
}

/** Drops duplicate UUIDs, which cheap boards and cloned VMs report. */
function withoutSharedUuids(configs: readonly MachineConfig[]): readonly MachineConfig[] {
  return configs.map((config) => {
    const { uuid, ...facts } = config.facts ?? {};
    return configs.filter((other) => other.facts?.uuid === uuid).length > 1 ? { ...config, facts } : config;
  });
}

function nodeNotes({ hostname: place, isStaged, config }: RunningNode): readonly ImportNote[] {
  const { schematic, extensions = [] } = config.facts?.booted ?? {};
  return [
    ...(isStaged
      ? [
          {
            kind: 'lost',
            place,
            what: 'a staged config',
            reason: 'the active config was imported, not the one staged for the next boot',
          } as const,
        ]
      : []),
    ...(schematic === undefined && extensions.length > 0
      ? [
          {
            kind: 'check',
            place,
            what: extensions.join(', '),
            reason: 'these extensions do not come from an Image Factory: check `image` before the next upgrade',
          } as const,
        ]
      : []),
  ];
}

/** Finds and reads every node of a running cluster, starting from a talosconfig. */
import pLimit from 'p-limit';
import { IchorError, messageOf } from '../../base/errors.ts';
import { inspectCertificate } from '../../pki/inspect.ts';
import { effectiveConfigOf } from '../../spec/import/config-keys.ts';
import type { MachineConfig } from '../../spec/import/machine-configs.ts';
import type { ImportNote } from '../../spec/import/note.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import type { TalosTarget } from '../../talos-api/port.ts';
import type { RunningAddons } from './addons/addon-keys.ts';
import { readAddons } from './addons/read-addons.ts';
import { parseTalosTarget, withKubernetes, withTalosSession, type ClusterAccess } from './cluster-access.ts';
import type { ConfigsInput } from './from-configs.ts';
import {
  listDiscoveryMembers,
  listRegisteredNodes,
  type ListedNode,
  type ReachedNode,
  type UnreadList,
} from './list-nodes.ts';
import { readNode, type RunningNode } from './read-node.ts';
import { schematicEntries } from './schematics.ts';
import { readVariableValues } from './variable-values.ts';

export interface SilentNode extends ListedNode {
  readonly why: string;
}

export interface Survey {
  /** The first one has answered at an endpoint. */
  readonly nodes: readonly [ReachedNode, ...ReachedNode[]];
  /** Those without a role are named only by the user or the talosconfig. They may be load balancers or removed nodes. */
  readonly silent: readonly SilentNode[];
  readonly unread: readonly UnreadList[];
}

const PARALLEL = 16;

export async function readCluster(
  access: ClusterAccess,
): Promise<Omit<ConfigsInput, 'paths'> & { readonly missingNodes: readonly string[] }> {
  const { nodes, silent, unread } = await surveyCluster(access);
  const missing = silent.filter(({ role, name }) => role !== undefined || access.nodes.includes(name));
  const others = silent.filter((one) => !missing.includes(one)).map(({ name }) => name);
  const likely = others.length === 0 ? '' : `, and no node answers at ${others.join(', ')}`;
  const notes = unread.map(({ place, why }): ImportNote => ({
    kind: 'check',
    place,
    what: 'its list of nodes',
    reason: `it could not be read (${why})${likely}. If a node is missing from the cluster file, add it with --nodes`,
  }));
  const input = toConfigsInput(nodes, [...notes, ...missingNotes(missing, access)]);
  const [addons, recorded] = await Promise.all([readRunningAddons(access, nodes), readVariableValues(access, nodes)]);

  return { ...input, addons, ...recorded, missingNodes: missing.map(({ name }) => name) };
}

export async function surveyCluster(access: ClusterAccess): Promise<Survey> {
  const entry = await readFirstReachableNode(access);
  const nodes: [ReachedNode, ...ReachedNode[]] = [entry];
  let silent: readonly SilentNode[] = [];
  const { vips } = effectiveConfigOf(entry.config);
  const isUnread = (one: ListedNode): boolean => !nodes.some((node) => isEntryOf(one, node));
  const limit = pLimit(PARALLEL);
  const read = async (one: ListedNode): Promise<ReachedNode | SilentNode> => {
    const known = silent.find((other) => isSameNode(one, other));
    // One list may have a node's old address, and another its new one.
    const untried = one.addresses.filter((ip) => known?.addresses.includes(ip) !== true);
    const found =
      known !== undefined && untried.length === 0 ? known.why : await tryReadNode(access, untried, entry.target);
    return typeof found === 'string' ? { ...one, why: found } : found;
  };
  const readOthers = async (named: readonly ListedNode[]): Promise<void> => {
    // A VIP leads to whichever node holds it now.
    const own = named.map((one) => ({ ...one, addresses: one.addresses.filter((ip) => !vips.includes(ip)) }));
    const fresh = merged(own.filter(({ name }) => !vips.includes(name)).filter(isUnread));
    const answers = await Promise.all(fresh.map((one) => limit(() => read(one))));
    for (const found of answers)
      if ('config' in found && !nodes.some((node) => isSameMachine(node, found))) nodes.push(found);
    silent = merged([...silent, ...answers.flatMap((one) => ('why' in one ? one : []))]).filter(isUnread);
  };
  const planes = (): readonly ReachedNode[] => nodes.filter(({ config }) => config.role === 'controlplane');
  const hosts = [...access.endpoints, ...access.nodes].map((text) => parseTalosTarget(text).host);
  const readHosts = (): Promise<void> =>
    readOthers(hosts.filter((host) => host !== entry.target.host).map((host) => ({ name: host, addresses: [host] })));
  await readOthers(await listDiscoveryMembers(access, entry));
  if (planes().length === 0) await readHosts();
  const asked = planes().length;
  let registered = await listRegisteredNodes(access, planes());
  await readOthers(registered.nodes);
  await readHosts();
  if (registered.unread.length > 0 && planes().length > asked) {
    const before = registered.unread;
    registered = await listRegisteredNodes(access, planes().slice(asked));
    await readOthers(registered.nodes);
    const { unread } = registered;
    return { nodes, silent, unread: before.filter(({ place }) => unread.some((one) => one.place === place)) };
  }

  return { nodes, silent, unread: registered.unread };
}

/** Joins the entries of one machine. The first keeps its name, and the addresses of later lists come first, since discovery has all of them. */
function merged<Node extends ListedNode>(all: readonly Node[]): readonly Node[] {
  const machines: Node[] = [];
  for (const one of all) {
    const known = machines.find((other) => isSameNode(one, other));
    if (known === undefined) machines.push(one);
    else
      machines[machines.indexOf(known)] = {
        ...known,
        name: known.addresses.includes(known.name) ? one.name : known.name,
        addresses: [
          ...new Set(
            one.role === undefined ? [...known.addresses, ...one.addresses] : [...one.addresses, ...known.addresses],
          ),
        ],
        role: one.role === 'controlplane' ? one.role : (known.role ?? one.role),
      };
  }

  return machines;
}

/**
 * Reads the add-ons through the first control plane that answers. A failure only adds a note, so that the import works while Kubernetes is
 * down.
 */
async function readRunningAddons(access: ClusterAccess, nodes: readonly RunningNode[]): Promise<RunningAddons> {
  let why = 'no control plane is reachable';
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

/** True if the entry of a list of nodes stands for this node. Its other addresses tell less, since all nodes may share one. */
function isEntryOf({ name, addresses }: ListedNode, node: RunningNode): boolean {
  const isOwn = (ip: string): boolean => ip === node.config.address || node.addresses.includes(ip);

  return name === node.hostname || (addresses.length > 0 && addresses.every(isOwn));
}

/** Two nodes that were read are the same if Talos gives them one identity. Cloned disks share one, so the names must agree too. */
function isSameMachine(left: RunningNode, right: RunningNode): boolean {
  return left.nodeId === right.nodeId && left.hostname === right.hostname;
}

function isSameNode(one: ListedNode, other: ListedNode): boolean {
  return one.name === other.name || one.addresses.some((ip) => other.addresses.includes(ip));
}

function readAt(access: ClusterAccess, target: TalosTarget, via: TalosTarget | undefined): Promise<ReachedNode> {
  const options = {
    signal: access.signal,
    takesTriedConfig: access.diagnosis !== undefined,
    readerEndpoint: access.isReader === true ? access.kubeconfig?.target : undefined,
  };
  return withTalosSession(access, target, via, async (session) => ({
    ...(await readNode(session, options)),
    target,
    via,
  }));
}

/** A diagnosis begins with the endpoint that answers first. If none answers quickly, only the first gets more time. */
async function entriesInOrder({ endpoints, nodes, diagnosis }: ClusterAccess) {
  const targets = [...endpoints, ...nodes].map(parseTalosTarget);
  if (diagnosis === undefined || targets.length === 0) return { targets };
  const endpoint = await diagnosis.firstAnswering(endpoints.map(parseTalosTarget));
  const first = typeof endpoint === 'string' ? await diagnosis.firstAnswering(targets) : endpoint;
  if (typeof first === 'string') return { targets: targets.slice(0, 1), silence: first };
  return { targets: [first, ...targets.filter(({ host }) => host !== first.host)] };
}

async function readFirstReachableNode(access: ClusterAccess): Promise<ReachedNode> {
  const reasons: IchorError[] = [];
  const { targets, silence } = await entriesInOrder(access);

  for (const target of targets) {
    try {
      return await readAt(access, target, undefined);
    } catch (reason) {
      if (isTalosError(reason, 'permission-denied')) throw roleTooWeak(access, target, reason);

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
          'A control plane’s machine config or the secrets bundle also gives access. `ichor check FILE` prints the commands for either.',
        cause: first,
      },
    );

  throw new IchorError(first.code, `no endpoint is reachable: ${silence ?? reasons.map(messageOf).join('; ')}`, {
    hint: first.hint ?? 'Pass the address of a control plane with --endpoints.',
  });
}

function roleTooWeak({ isReader, diagnosis }: ClusterAccess, { host }: TalosTarget, cause: unknown): IchorError {
  if (isReader === true)
    return new IchorError('refused', `this talosconfig is not allowed to read the state of ${host}`, {
      hint: 'Use a talosconfig with the role os:reader.',
      cause,
    });

  const other = diagnosis === undefined ? '' : ' `status` and `doctor` also take os:reader, with --kubeconfig FILE.';
  return new IchorError('refused', `this talosconfig is not allowed to read the machine config of ${host}`, {
    hint: `Use a talosconfig with the role os:admin.${other}`,
    cause,
  });
}

/** Reads a node directly, then through the endpoint as talosctl does. Returns the error message if both fail. */
async function tryReadNode(
  access: ClusterAccess,
  addresses: readonly string[],
  entry: TalosTarget,
): Promise<ReachedNode | string> {
  const reasons: string[] = [];
  const all = addresses.map(parseTalosTarget);

  for (const via of all.length === 0 ? [] : [undefined, entry]) {
    const first = await access.diagnosis?.firstAnswering(all, via);
    if (typeof first === 'string') reasons.push(first);

    for (const target of first === undefined ? all : typeof first === 'string' ? [] : [first]) {
      try {
        return await readAt(access, target, via);
      } catch (reason) {
        const isExpected = access.diagnosis === undefined ? isTalosError(reason) : reason instanceof IchorError;
        if (!isExpected || access.signal.aborted) throw reason;
        reasons.push(messageOf(reason));
      }
    }
  }

  return reasons[0] ?? 'it has no address';
}

function missingNotes(missing: readonly SilentNode[], { skipsUnreachable }: ClusterAccess): readonly ImportNote[] {
  if (missing.length > 0 && !skipsUnreachable)
    throw new IchorError(
      'unreachable',
      `some nodes are unreachable:${missing.map(({ name, why }) => `\n  ${name}: ${why}`).join('')}`,
      {
        hint: 'Nothing was written. Bring these nodes back online, or omit them with --skip-unreachable.',
      },
    );
  return missing.map(({ name, why }) => ({
    kind: 'lost',
    place: name,
    what: 'the node',
    reason: `it is unreachable (${why}). Add it to the file by hand`,
  }));
}

export function toConfigsInput(
  found: readonly RunningNode[],
  notes: readonly ImportNote[],
): Omit<ConfigsInput, 'paths'> {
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
            reason: 'these extensions do not come from an Image Factory. Check `image` before the next upgrade',
          } as const,
        ]
      : []),
  ];
}

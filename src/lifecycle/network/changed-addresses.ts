/**
 * Reports cluster nodes whose address differs from the file, so that they are not treated as new machines. Each move needs `--confirm`. Also
 * lists the changes needed outside the cluster.
 */
import { shellWord } from '../../base/shell-word.ts';
import { whyDisruptionMustWait } from '../../observe/facts/holds.ts';
import { registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import { isEndpointChange, isIssuerChange } from '../../observe/facts/new-endpoint.ts';
import { addressesOf, holderOf, movesOf, SUBNETS, type NodeMove } from '../../observe/facts/node-moves.ts';
import { nodeIn, valueOf, type Observation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { isInside } from '../../spec/ip.ts';
import { controlPlanes, wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { confirmText, offlineMoveToken, type ConsentToken } from '../core/consent/consent.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { movesOffline } from './offline-move.ts';
import { nameOfDocument } from '../../talos/settings/setting.ts';
import { VIP_DOCUMENT, VIP_ADDRESS } from '../../talos/settings/rows/network.ts';
import { confirmFlag, consentHint } from '../core/consent/offer.ts';

export function renumberingFindings(
  cluster: Cluster,
  observation: Observation,
  confirmed: ReadonlySet<string> = new Set(),
): readonly Finding[] {
  const moves = movesOf(cluster, observation).filter(({ isBegun }) => !isBegun);
  const reserved = reservationFindings(cluster, observation);
  const tokens = tokenFindings(cluster, observation);
  const isOffline = movesOffline({ cluster, observation, confirmed });
  const routing = isOffline ? [OFFLINE_NOTICE] : routingNotices(cluster, moves);
  const outside = [...routing, ...externalChanges(cluster, observation, moves)].map((message): Finding => ({
    ...byRule('move-outside'),
    message,
  }));
  if (isOffline) return [...tokens, ...outside];
  if (moves.length === 0) return [...reserved, ...tokens, ...outside];

  const missingConsents = moves
    .filter(({ node }) => !confirmed.has(`move:${node.name}`))
    .map(({ node }): ConsentToken => `move:${node.name}`);

  return [
    ...moves.flatMap((move) => moveBlocker(move, { cluster, observation, moves, missingConsents, confirmed }) ?? []),
    ...nodesPossiblyAtOldAddress(cluster, observation).map((node) =>
      findingAboutNode(node, {
        ...byRule('renumbering-unseen'),
        message: `${node.name} is unreachable, and may still have its old address`,
        hint: `Nothing is planned for this node. If it is running, pass its address: \`--at ${shellWord(node.name)}=${registeredNode(node.name, observation)?.internalIps[0] ?? 'ADDRESS'}\`.`,
      }),
    ),
    ...tokens,
    ...outside,
  ];
}

interface MoveContext {
  readonly cluster: Cluster;
  readonly observation: Observation;
  readonly moves: readonly NodeMove[];
  /** The consents that are missing. */
  readonly missingConsents: readonly ConsentToken[];
  readonly confirmed: ReadonlySet<string>;
}

/** Why the node does not move in this run, or not yet. */
function moveBlocker(
  { node, from, to }: NodeMove,
  { cluster, observation, moves, missingConsents, confirmed }: MoveContext,
): Finding | undefined {
  const where = `${node.name} runs in this cluster at ${from}, but the file specifies ${to ?? 'dhcp'}`;
  const holder = to === undefined ? undefined : holderOf(to, observation, node.name);
  if (holder !== undefined) {
    const isLeaving = moves.some((move) => move.node.name === holder && confirmed.has(`move:${holder}`));
    return findingAboutNode(node, {
      ...byRule('address-taken'),
      message: `${where}, which ${holder} currently has`,
      hint: isLeaving
        ? `This node moves once ${holder} has released the address.`
        : `Set a free address in the cluster file. To swap the addresses of two nodes, first move one of them to a temporary address.`,
    });
  }

  const whyBlocked = whyDisruptionMustWait(cluster, observation, node.name);
  if (whyBlocked !== undefined)
    return findingAboutNode(node, {
      ...byRule('renumbered'),
      message: where,
      hint: `Nothing is planned for this node: ${whyBlocked.why}.`,
    });

  if (confirmed.has(`move:${node.name}`)) return undefined;

  const [first] = missingConsents;
  const reboots = missingReboots(observation, moves, confirmed);

  return findingAboutNode(node, {
    ...byRule('renumbered'),
    message: where,
    // Show the hint only once, since it covers all the nodes.
    ...(first === `move:${node.name}` && {
      ...consentHint`Moving the node needs ${confirmFlag([...missingConsents, ...reboots])}. One at a time, each node is drained, tries its new address and reboots.${reboots.length === 0 ? '' : ' Other changes in the file need the `reboot` consents; a node that moves still reboots only once.'} Otherwise restore the old address in the cluster file.`,
    }),
  });
}

/**
 * Lists the missing reboot consents now. A node awaiting a move is excluded from the plan, so they would otherwise appear only in the next
 * run.
 */
function missingReboots(
  { nodes }: Observation,
  moves: readonly NodeMove[],
  confirmed: ReadonlySet<string>,
): readonly ConsentToken[] {
  return nodes.flatMap(({ node, facts }) => {
    const isMoving = moves.some((move) => move.node.name === node);
    const needsReboot = valueOf(facts.config)?.differences.some(
      (one) =>
        one.effect?.kind === 'reboot' &&
        (one.change !== 'removed' || one.mayGo === true) &&
        !(isMoving && SUBNETS.has(one)),
    );

    return needsReboot === true && !confirmed.has(`reboot:${node}`) ? [`reboot:${node}` as const] : [];
  });
}

/** Unreachable nodes that may still have their old address, since Kubernetes does not list them at the new one. */
function nodesPossiblyAtOldAddress(cluster: Cluster, observation: Observation): readonly NodeSpec[] {
  return cluster.nodes.filter((node) => {
    const observed = nodeIn(observation, node.name);
    const to = wantedIp(node);
    if (observed?.reached.kind !== 'unreachable' || to === undefined) return false;
    return valueOf(observed.facts.kubernetesNode)?.internalIps.includes(to) !== true;
  });
}

/**
 * Warns if a control plane's token issuer changes, as when a patch sets one. The API server rejects tokens from the old issuer, and the kubelet
 * renews a pod's token only after 48 minutes.
 */
function tokenFindings(cluster: Cluster, observation: Observation): readonly Finding[] {
  const [former] = observation.nodes.flatMap(({ facts }) => {
    const differences = valueOf(facts.config)?.differences ?? [];
    const changes = differences.filter(isIssuerChange);
    const next = changes.find(({ to }) => to !== undefined);

    // An argument that is removed has overridden the document's issuer until now.
    const running = changes.find(({ change }) => change === 'removed') ?? next;
    const issuer = running?.from ?? differences.find(isEndpointChange)?.from ?? cluster.endpoint.url;
    return next?.to?.includes(issuer) === false ? issuer : [];
  });
  if (former === undefined) return [];

  return [
    {
      ...byRule('issuer-changes'),
      message: `the tokens of running pods have ${former} as their issuer. If the issuer changes, the Kubernetes API refuses these pods for up to an hour`,
      hint: 'Restart the pods afterwards, including those in kube-system. Unless a patch sets the issuer, Ichor keeps that of the cluster.',
    },
  ];
}

/** Reports a node whose DHCP lease differs from the file's reservation, which no node config can fix. */
function reservationFindings(cluster: Cluster, observation: Observation): readonly Finding[] {
  return cluster.nodes.flatMap((node) => {
    const observed = nodeIn(observation, node.name);
    const addresses = observed === undefined ? undefined : addressesOf(observed);
    const config = observed === undefined ? undefined : valueOf(observed.facts.config);
    if (node.address.kind !== 'reserved') return [];
    if (observed?.reached.kind === 'maintenance' && observed.reached.address !== node.address.ip)
      return findingAboutNode(node, {
        ...byRule('reservation-differs'),
        message: `${node.name} has ${observed.reached.address} from your DHCP server, but the file specifies ${node.address.ip}, so it would join the cluster at the wrong address`,
        hint: 'Give the reservation to this machine first (`ichor export reservations`), and restart it.',
      });

    if (observed?.reached.kind !== 'secure') return [];

    const isAsking = config?.differences.some(({ effect }) => effect?.kind === 'network') === false;
    if (!isAsking || addresses === undefined || addresses.includes(node.address.ip)) return [];

    return findingAboutNode(node, {
      ...byRule('reservation-differs'),
      message: `${node.name} has ${observed.reached.address} from your DHCP server, but the file specifies ${node.address.ip}`,
      hint: `Change the reservation on the DHCP server, then run \`ichor reboot ${shellWord(node.name)}\`.`,
    });
  });
}

const OFFLINE_NOTICE =
  'load balancer pools, BGP peers, NFS volumes and host-network Ceph monitors keep their old addresses. Update them for the new network';

function routingNotices({ name, network: { subnet } }: Cluster, moves: readonly NodeMove[]): readonly string[] {
  const isElsewhere =
    subnet !== undefined &&
    moves.some(({ from, to }) => to !== undefined && isInside(to, subnet) && !isInside(from, subnet));
  if (!isElsewhere) return [];

  return [
    `the old network and ${subnet} must be routed to each other until the last node has moved, or the first node reverts to its old address. If they never exist side by side, ${confirmText([offlineMoveToken(name)])} stores the new network for the next boot, and powers off the cluster`,
  ];
}

/** Lists the changes that the user must make outside the cluster, including the move's prerequisites. */
function externalChanges(cluster: Cluster, { nodes }: Observation, moves: readonly NodeMove[]): readonly string[] {
  const { endpoint, network } = cluster;
  const planes = moves.filter(({ node }) => node.role === 'controlplane');
  const differences = nodes.flatMap(({ facts }) => valueOf(facts.config)?.differences ?? []);
  const formerEndpoint = differences.find(isEndpointChange)?.from;
  const formerVip = runningVip(differences);
  const reserved = moves
    .filter(({ node }) => node.address.kind === 'reserved')
    .map(({ node, to }) => `${node.name} ${to}`);
  const fixed = moves.filter(({ node }) => node.address.kind === 'static').flatMap(({ to }) => to ?? []);

  return [
    ...(reserved.length > 0 ? [`your DHCP server must have these reservations first: ${reserved.join(', ')}`] : []),
    ...(fixed.length > 0 ? [`make sure that no DHCP server hands out ${fixed.join(', ')}`] : []),
    ...(endpoint.outside === undefined || planes.length === 0
      ? []
      : [
          `the load balancer (${endpoint.outside}) needs the backends ${controlPlanes(cluster)
            .map((node) => wantedIp(node) ?? node.name)
            .join(
              ', ',
            )} in addition to the old ones until all nodes have moved. \`ichor export balancer\` writes its config`,
        ]),
    ...(formerEndpoint === undefined
      ? []
      : [`existing kubeconfigs point at ${formerEndpoint}. Run \`ichor kubeconfig\` to switch to ${endpoint.url}`]),
    ...(formerVip === undefined || formerVip === network.vip
      ? []
      : [
          `the VIP ${formerVip} will ${network.vip === undefined ? 'be removed' : `be replaced by ${network.vip}`} once the last control plane releases it`,
        ]),
    ...(planes.length > 0
      ? ['existing talosconfigs still use the old addresses. Run `ichor talosconfig` to update them']
      : []),
  ];
}

/** Finds the VIP in the running config: an interface field up to Talos 1.11, and later a document named after the address. */
function runningVip(differences: readonly ConfigDifference[]): string | undefined {
  const field = differences.find(VIP_ADDRESS.is);
  const removed = differences.find((one) => VIP_DOCUMENT.has(one) && one.change === 'removed');
  const name = removed && nameOfDocument(removed);
  return field?.from ?? name;
}

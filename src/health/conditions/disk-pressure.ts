/**
 * Checks for disk pressure on any node, now or between the attempts of a pull. Reports the fix and the chain of events: the image pull, the kubelet's
 * evictions, and Longhorn dropping the node's disks.
 */
import { gigabytes } from '../../base/byte-size.ts';
import { plural } from '../../base/plural.ts';
import { EARLY_IMAGE_CLEARING, imageRoom } from '../../catalog/image-space.ts';
import { isTrue, type KubernetesEvent, type KubernetesNode, type LonghornNode } from '../../kubernetes/port.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { volumeStatusKind } from '../../talos-api/resources/volumes.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { failed, succeeded, waiting, type HealthCheck, type HealthInput } from '../check.ts';
import { withMore } from '../combined-verdict.ts';

export const diskPressure: HealthCheck = {
  name: 'disk-pressure',
  title: 'no node is low on disk',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async (session) => {
      const options = { signal: input.signal };
      // Call sequentially: a stage's conditions already run in parallel, and each concurrent call takes a connection.
      const nodes = await session.nodes(options);
      const evictions = (await session.events({ kind: 'Node' }, options)).filter(isDiskEvent);
      const full = nodes.filter(
        (node) => hasDiskPressure(node) || evictions.some(({ object }) => object.name === node.name),
      );
      if (full.length === 0) return succeeded(`${nodes.length} of ${nodes.length} nodes`);

      const pulls = await session.events({ reason: 'Pulling' }, options);
      const pulled = await session.events({ reason: 'Pulled' }, options);
      const longhorn = await session.longhornNodes(options);
      const cases = await Promise.all(
        full.map(async (node): Promise<LowDiskNode> => {
          const ephemeralBytes = await readEphemeral(input, node);
          return {
            node,
            evictions: evictions.filter(({ object }) => object.name === node.name),
            pull: pulls
              .filter((pull) => pull.nodeName === node.name && isFailingPull(pull, pulled))
              .toSorted(byCount)[0],
            longhorn: longhorn.find(({ name }) => name === node.name),
            ephemeralBytes,
          };
        }),
      );
      const current = cases.filter((one) => isCurrent(one, input.now));
      if (current.length === 0)
        return succeeded(`${nodes.length} of ${nodes.length} nodes`, cases.flatMap(describeEventChain));

      const worst = current.toSorted(
        (left, right) => Number(hasDiskPressure(right.node)) - Number(hasDiskPressure(left.node)),
      );
      const evidence = worst.flatMap(describeEventChain);
      const [first = ''] = worst.map(describeDiskPressure);
      const message = withMore(first, worst.length);

      const pressed = worst.flatMap(({ node }) => (hasDiskPressure(node) ? node.name : []));
      const reasons = Object.fromEntries(pressed.map((name) => [name, 'its Node has DiskPressure']));

      return pressed.length > 0
        ? { ...failed(message, evidence), nodes: pressed, reasons }
        : waiting(message, evidence);
    }),
};

/**
 * True for a kubelet event about low disk space. The kubelet also evicts under memory and PID pressure
 * (pkg/kubelet/eviction/eviction_manager.go, pkg/kubelet/events).
 */
function isDiskEvent({ reason, message }: KubernetesEvent): boolean {
  if (reason === 'EvictionThresholdMet') return /ephemeral-storage|inodes/.test(message);

  // The collection also fails while the container runtime is down.
  return reason === 'FreeDiskSpaceFailed' || (reason === 'ImageGCFailed' && /free|space/i.test(message));
}

/** True if a repeated pull started more often than it finished. A crashing container also pulls repeatedly, but succeeds each time. */
function isFailingPull(pull: KubernetesEvent, pulled: readonly KubernetesEvent[]): boolean {
  const ends = pulled.filter(
    ({ object, message }) =>
      object.name === pull.object.name && message.startsWith(`Successfully pulled image "${imageOf(pull)}"`),
  );
  return pull.count > 1 && ends.reduce((sum, { count }) => sum + count, 0) < pull.count;
}

function byCount(left: KubernetesEvent, right: KubernetesEvent): number {
  return right.count - left.count;
}

interface LowDiskNode {
  readonly node: KubernetesNode;
  readonly evictions: readonly KubernetesEvent[];
  /** The failing pull that was started most often on this node. */
  readonly pull: KubernetesEvent | undefined;
  readonly longhorn: LonghornNode | undefined;
  readonly ephemeralBytes?: bigint;
}

/** Covers the kubelet's five minutes of DiskPressure, its longest back-off, and the next attempt. */
const PULL_RETRY_MS = 20 * 60_000;

/** A pull that fills the disk frees it by failing, so the fault lasts as long as the kubelet tries again. */
function isCurrent({ node, pull }: LowDiskNode, now = 0): boolean {
  if (hasDiskPressure(node)) return true;
  return pull !== undefined && now - (Date.parse(pull.at) || now) <= PULL_RETRY_MS;
}

function hasDiskPressure(node: KubernetesNode): boolean {
  return isTrue(node.conditions, 'DiskPressure');
}

/** Reads the size of the node's EPHEMERAL volume. Undefined if the node does not report it; other conditions cover that case. */
async function readEphemeral(input: HealthInput, node: KubernetesNode): Promise<bigint | undefined> {
  const spec = input.nodes.find(
    (candidate) =>
      candidate.kind === 'open' && (candidate.spec.name === node.name || node.internalIps.includes(candidate.address)),
  );
  if (spec?.kind !== 'open') return undefined;

  const options = { signal: input.signal };
  const volume = await readOne(spec.session, volumeStatusKind, 'EPHEMERAL', options).catch(() => undefined);
  return volume === undefined || volume.sizeBytes === 0 ? undefined : BigInt(volume.sizeBytes);
}

function describeDiskPressure(full: LowDiskNode): string {
  const { node, pull, longhorn } = full;
  const state = hasDiskPressure(node) ? 'has DiskPressure' : 'was low on disk within the last hour';
  const during = pull === undefined ? '' : ` while it pulls ${imageOf(pull)}, attempted ${pull.count} times`;
  const storage = unreadyDisks(longhorn).length === 0 ? '' : ', and Longhorn uses none of its disks';
  return `${node.name} ${state}${during}${storage}. ${remedyOf(full)}`;
}

function remedyOf({ pull, ephemeralBytes }: LowDiskNode): string {
  if (pull !== undefined) {
    const room =
      ephemeralBytes === undefined
        ? ''
        : `. EPHEMERAL has ${gigabytes(ephemeralBytes)}, enough for an image of ${gigabytes(imageRoom(ephemeralBytes).largestImageBytes)}`;
    return `An image is stored twice until it is unpacked${room}. Give the node a larger disk, or enlarge EPHEMERAL`;
  }

  const thresholds = Object.entries(EARLY_IMAGE_CLEARING).map(([key, value]) => `${key}: ${value}`);
  return `Make the kubelet remove unused images earlier (${thresholds.join(', ')}), and check what else fills /var. If the disk has room, correct its \`evictionHard\`, which sets how much space must stay free`;
}

function describeEventChain({ node, evictions, pull, longhorn }: LowDiskNode): readonly string[] {
  const pressure = node.conditions.find(({ type, status }) => type === 'DiskPressure' && status === 'True');
  const lines = [
    ...(pull === undefined ? [] : [`${pull.message}, ${describeOccurrences(pull)}`]),
    ...evictions.map((event) => `${event.reason}, ${describeOccurrences(event)}: ${event.message}`),
    ...(pressure === undefined ? [] : [`DiskPressure: ${pressure.message}`]),
    ...(longhorn?.conditions ?? [])
      .filter(({ type, status }) => type === 'Ready' && status !== 'True')
      .map(({ reason, message }) => `Longhorn: ${reason}: ${message}`),
    ...unreadyDisks(longhorn).map((path) => `Longhorn: its disk ${path} is not Ready`),
  ];

  return lines.map((line) => `${node.name}: ${line}`);
}

function unreadyDisks(longhorn: LonghornNode | undefined): readonly string[] {
  return (longhorn?.disks ?? []).filter(({ conditions }) => !isTrue(conditions, 'Ready')).map(({ path }) => path);
}

function describeOccurrences({ count, at }: KubernetesEvent): string {
  return `${plural(count, 'once', `${count} times`)}, last at ${at}`;
}

/** Extracts the image from an event message such as `Pulling image "ghcr.io/…"`. */
function imageOf({ message }: KubernetesEvent): string {
  return /"([^"]+)"/.exec(message)?.[1] ?? 'an image';
}

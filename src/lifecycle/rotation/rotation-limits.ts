/** Determines which secrets cannot be rotated in this cluster, and which outages a rotation causes. */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { SECRET_TITLES, type SecretChange } from '../../talos/secrets-bundle.ts';
import { whyClusterNotReady } from '../../observe/facts/holds.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import type { Binding } from '../../observe/inventory/binding.ts';
import { stageOf } from '../../observe/machine-config/secret-stages.ts';
import type { Draft } from '../core/step/draft.ts';
import { secretStateOn, canHoldOldAndNew, controlPlanesIn, rebootsForToken } from './rotation-steps.ts';
import { enablesKubeSpan } from '../../observe/facts/rotation.ts';
import { bundleRefusal, unknownTalosCaMessage, strayCas } from '../core/plan/bundle.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';
import { groupBy } from '../../base/node-names.ts';

/** The nodes that take part. A node that missed a step would be locked out, so a rotation begins only when all of them answer. */
export function nodesOfRotation({ inventory, input }: Draft, isResumed: boolean): readonly Binding[] {
  const [unlisted] = inventory.unlisted;
  if (unlisted !== undefined)
    throw new IchorError(
      'refused',
      `${unlisted.name} belongs to the cluster but is not in the file, so the rotation would lock it out`,
      {
        hint: `${NOTHING_CHANGED} Add the node to the cluster file, or remove it with \`ichor remove ${shellWord(unlisted.name)}\`.`,
      },
    );

  // A machine in maintenance has no secrets, and gets the new ones with its config.
  const nodes = input.cluster.nodes
    .map(({ name }) => inventory.binding(name))
    .filter(({ seen }) => seen.reached.kind !== 'maintenance');
  for (const { spec, seen } of nodes)
    if (seen.reached.kind === 'foreign') throw bundleRefusal(unknownTalosCaMessage(spec.name, seen.reached));
  if (isResumed) return nodes;

  for (const { spec, seen } of nodes) {
    const { rotation } = seen.facts;
    if (rotation.kind === 'unread')
      throw new IchorError(
        'unreachable',
        `${spec.name} does not answer (${rotation.why}), so the rotation would lock it out`,
        {
          hint: `${NOTHING_CHANGED} Bring the node back, or remove it with \`ichor remove ${shellWord(spec.name)}\`.`,
        },
      );

    if (rotation.value.hasStaged)
      throw new IchorError('refused', `${spec.name} runs a config that differs from the one for its next boot`, {
        hint: `${NOTHING_CHANGED} \`ichor apply\` finishes an interrupted change. \`ichor reboot ${shellWord(spec.name)}\` applies a staged config.`,
      });
  }

  const whyUnhealthy = whyClusterNotReady(input.cluster, input.observation);
  if (whyUnhealthy === undefined) return nodes;

  throw new IchorError('refused', `a rotation needs a healthy control plane: ${whyUnhealthy.why}`, {
    hint: `${NOTHING_CHANGED} \`ichor status\` shows what is wrong.`,
  });
}

/**
 * Reports the stray CAs that this rotation drops. A stray CA of any other secret blocks a new rotation: someone else may be rotating that secret,
 * and neither bundle would end up complete.
 */
export function planStrayCas({ input, findings }: Draft, changes: readonly SecretChange[], isBeginning: boolean): void {
  for (const { secret, finding } of strayCas(input.observation)) {
    const isDropped = changes.some(({ name }) => name === secret);
    if (!isDropped && isBeginning) throw bundleRefusal(finding);
    const hint =
      'This rotation removes the extra CA. If somebody else has begun a rotation, stop here and finish it with their bundle.';
    findings.push(isDropped ? { ...finding, hint } : finding);
  }
}

interface RotationTarget {
  readonly file: string;
  finalConfig(node: string): string | undefined;
}

export interface Obstacle {
  readonly message: string;
  readonly hint: string;
}

/** Explains why the secret cannot be rotated in this cluster; undefined if it can. */
export function obstacleOf(
  change: SecretChange,
  nodes: readonly Binding[],
  rotation: RotationTarget,
): Obstacle | undefined {
  const title = SECRET_TITLES[change.name];
  const named = (test: (node: Binding) => boolean): string =>
    nodes.flatMap((node) => (test(node) ? node.spec.name : [])).join(', ');
  const foreign = named((node) => secretStateOn(node, change.id)?.running === 'other');
  if (foreign !== '')
    return {
      message: `the ${title} of ${foreign} is not the one in ${rotation.file}`,
      hint: 'If somebody has rotated this secret, get their version of the bundle. `ichor secrets import` reads the current secrets from a control plane.',
    };

  if (change.name === 'secrets-key' && !canHoldOldAndNew({ nodes }, change)) {
    const isOld = nodes.some((node) => !isAtLeastMinor(valueOf(node.seen.facts.talos) ?? 'v1.14.0', '1.14'));
    return {
      message: 'the control planes can hold only one Secrets key, and replacing it would make every Secret unreadable',
      hint: isOld
        ? 'Upgrade to Talos 1.14, then run `ichor rotate secrets-key`.'
        : 'The control plane config is still in the format of Talos 1.13. Any change by `ichor apply`, such as a label, rewrites it. Then run `ichor rotate secrets-key`.',
    };
  }

  const planes = controlPlanesIn({ nodes });
  const mustReboot = (node: Binding): boolean =>
    rebootsForToken(node) && secretStateOn(node, change.id)?.running !== 'new';
  if (change.name === 'trustd-token' && planes.length === 2 && planes.some(mustReboot))
    return {
      message: 'before Talos 1.14 each control plane must reboot, and a two-member etcd would lose quorum',
      hint: 'Add a third control plane, then run `ichor rotate trustd-token`.',
    };

  const pinned = named(({ spec }) => {
    const stage = stageOf(rotation.finalConfig(spec.name) ?? '', change);
    return stage !== undefined && stage !== (change.id === 'secrets-key' ? 'swapped' : 'new');
  });
  if (pinned !== '')
    return {
      message: `a patch in the file sets the ${title} of ${pinned}, so new configs would not get the new one`,
      hint: 'Remove that setting from the patch: Ichor takes the secret from the bundle.',
    };

  if (change.name !== 'cluster-secret') return undefined;

  // The discovery service keeps KubeSpan endpoints for 30 minutes, encrypted with the old secret. Talos' client panics when it decrypts
  // them with the new one, and up to Talos 1.13 it runs in PID 1.
  const meshed = named(
    ({ spec, seen }) =>
      valueOf(seen.facts.rotation)?.hasKubeSpan === true || enablesKubeSpan(rotation.finalConfig(spec.name) ?? ''),
  );
  if (meshed !== '')
    return {
      message: `KubeSpan is enabled for ${meshed}, and a new cluster secret would crash the discovery client of Talos`,
      hint: 'Ichor cannot rotate this secret with KubeSpan. If the cluster works without KubeSpan: disable it, run `ichor apply`, and wait 30 minutes for the discovery service to forget the endpoints.',
    };

  const indirect = named(({ seen }) => seen.reached.kind === 'secure' && seen.reached.via !== undefined);
  if (indirect !== '')
    return {
      message: `${indirect} can only be reached through a control plane, and nodes cannot discover each other while the cluster secret changes`,
      hint: 'Run the rotation from a network that reaches every node directly.',
    };

  return undefined;
}

/** Describes the outages that need consent. Secrets with the same effect share its sentence. */
export function interruptionsOf(changes: readonly SecretChange[], nodes: readonly Binding[]): readonly string[] {
  const effects = changes.flatMap((change) =>
    effectsOf(change, nodes).map((effect) => ({ effect, title: SECRET_TITLES[change.name] })),
  );
  const shared = [...groupBy(effects, ({ effect }) => effect)].map(([effect, alike]) => ({
    effect,
    titles: alike.length > 2 ? `${alike.length} of the rotated secrets` : alike.map(({ title }) => title).join(', '),
  }));

  return [...groupBy(shared, ({ titles }) => titles)].map(
    ([titles, alike]) => `${titles}: ${alike.map(({ effect }) => effect).join('; ')}`,
  );
}

function effectsOf(change: SecretChange, nodes: readonly Binding[]): readonly string[] {
  const hasOverlap = canHoldOldAndNew({ nodes }, change);
  const pause =
    controlPlanesIn({ nodes }).length === 1
      ? 'the Kubernetes API is unavailable while the only API server restarts'
      : undefined;

  return {
    'talos-ca': ['every existing talosconfig stops working'],
    'trustd-token': [nodes.some(rebootsForToken) ? 'every node reboots, one at a time' : undefined],
    'etcd-ca': [
      'all control planes reboot at once, without a drain, so etcd and the Kubernetes API are down meanwhile',
    ],
    'bootstrap-token': [pause],
    'aggregator-ca': [hasOverlap ? undefined : 'metrics-server and other aggregated APIs may fail briefly', pause],
    'service-account-key': [
      hasOverlap
        ? 'token Secrets and manually issued service account tokens stop working'
        : 'all service account tokens stop working at once, and all workloads are restarted',
      pause,
    ],
    'secrets-key': [pause],
    'kubernetes-ca': [
      'every existing kubeconfig stops working, and pods lose the API until all workloads are restarted',
      pause,
    ],
    'cluster-secret': ['nodes cannot discover each other until all have the new secret'],
  }[change.name].flatMap((effect) => effect ?? []);
}

/** True when every node was read and none has received the new secret, so that a rotation can still leave it out. */
export function isUnsent({ id }: SecretChange, nodes: readonly Binding[]): boolean {
  return nodes.every((node) => {
    const { running = 'old', stored = 'old' } = secretStateOn(node, id) ?? {};
    return node.seen.facts.rotation.kind === 'read' && running === 'old' && stored === 'old';
  });
}

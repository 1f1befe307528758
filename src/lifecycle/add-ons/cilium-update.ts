/** What Cilium's upgrade guide asks for around an update. */
import { pollUntil } from '../../base/poll.ts';
import { acceptedClasses, oldCrdsText, upgradeGuideOf } from '../../addons/cilium-gateway.ts';
import { isDowngrade, type VersionChange } from '../../addons/upgrade-path.ts';
import { IchorError } from '../../base/errors.ts';
import { minorOf } from '../../catalog/version.ts';
import type { AddonPreview } from '../../kubernetes/addons/observe.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import { isNotReady, registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import type { Observation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { changeNode } from '../core/step/change-node.ts';
import { pullImage } from '../core/step/pull-image.ts';
import type { ActionOutcome, StepContext } from '../core/step/step-context.ts';
import type { Obstacle } from '../core/step/step-kind.ts';
import { addonState } from './addon-state.ts';

/** A new operator first waits for the old one's lease. */
const ACCEPTANCE = { withinMs: 120_000, pauseMs: 5_000 };

export function newMinorFindings(product: string, change: VersionChange | undefined): readonly Finding[] {
  if (product !== 'cilium' || change === undefined || isDowngrade(change)) return [];

  const from = minorOf(change.from);
  const to = minorOf(change.to);
  if (from === to) return [];

  return [
    {
      ...byRule('addon-upgrade-notes'),
      message: `Cilium ${to} may need other values or policies: read its upgrade notes at ${upgradeGuideOf(change.to)}`,
      hint: `To keep the old defaults, set the value \`upgradeCompatibility\` to the minor that was first installed, such as "${from}".`,
    },
  ];
}

export function fixedValueFindings(preview: AddonPreview | undefined): readonly Finding[] {
  return (preview?.fixedValues ?? []).map(({ value, needs }) => ({
    ...byRule('cilium-value-fixed'),
    ...(needs === 'rebuild'
      ? {
          message: `Cilium does not support a change of \`${value}\` on a running cluster. Pods can permanently lose their network`,
          hint: 'Undo the edit, or apply it with `ichor rebuild`.',
        }
      : {
          message: `running pods do not pick up a change of Cilium's \`${value}\``,
          hint: 'Run `ichor reboot` for each node afterwards, so that every pod is created again.',
        }),
  }));
}

/** Undefined unless a change of a Cilium with Gateway API is pending. */
export function gatewayApiIn(observation: Observation): AddonPreview['gatewayApi'] {
  const { installed, foreign } = addonState('cni', observation);
  return (foreign ?? installed)?.preview?.gatewayApi;
}

/** `to` is absent if the version stays. */
export function oldCrdObstacles(to: string | undefined, observation: Observation): readonly Obstacle[] {
  const { installed, foreign } = addonState('cni', observation);
  const version = to ?? (foreign ?? installed)?.version;
  const { missingKinds = [] } = gatewayApiIn(observation) ?? {};
  return version === undefined || missingKinds.length === 0 ? [] : [oldCrdsText(version, missingKinds)];
}

/** Rejects unless Cilium accepts each of these GatewayClasses within two minutes. */
export async function requireAccepted(
  names: readonly string[],
  server: ObjectServer,
  { clock, signal }: StepContext,
): Promise<void> {
  const findLost = async (): Promise<string | undefined> => {
    const accepted = await acceptedClasses(server, signal);
    return names.find((name) => !accepted.includes(name));
  };
  const lost = await pollUntil(findLost, (name) => name === undefined, { clock, signal, ...ACCEPTANCE });
  if (lost === undefined) return;

  throw new IchorError('failed', `Cilium no longer accepts the GatewayClass ${lost} since its update`, {
    hint: `\`kubectl describe gatewayclass ${lost}\` and the log of cilium-operator show why. Fix that and restart the operator, or undo the update. The next run does not check this again.`,
  });
}

/**
 * Pulls the images on the cluster's nodes, since the chart stops several agents at once. A node that is down holds nothing up: the update
 * may be what repairs it.
 */
export async function pullAgentImages(images: readonly string[], context: StepContext): Promise<ActionOutcome> {
  const { cluster, observation, report } = context;
  const nodes = cluster.nodes.filter(({ name }) => registeredNode(name, observation) && !isNotReady(name, observation));

  for (const image of images) {
    report(`the nodes pull ${image}`, 'detail');
    const pulls = nodes.map(({ name }) =>
      changeNode({ node: name }, context, async (node) => void (await pullImage(node, image, 'cri', context))),
    );
    const retry = (await Promise.all(pulls)).find(({ kind }) => kind === 'retry');
    if (retry !== undefined) return retry;
  }

  return { kind: 'accepted' };
}

import { describePort } from '../../../observe/facts/port-state.ts';
import { isTrue } from '../../../kubernetes/port.ts';
import { WIPE_OLD_TALOS } from '../../../reference/start-over.ts';
import type { NodeEvidence } from '../../evidence.ts';
import { defineRule } from '../../rule.ts';
import { namesOf, onAnyNode, controlPlaneEvidence } from '../../search.ts';
import { asUnreachable } from '../unreachable.ts';
import type { With } from '../../needs.ts';

const WAIT = 'Wait for the machine to boot. If its USB drive or ISO is still attached, remove it and reboot.';
const REMEDY = `${WAIT} A worker must reach port 50001 of a control plane. If that port is reachable, read the node's console.`;

/** Kubernetes keeps a Node Ready for 50 seconds after its machine has stopped. */
const WITHOUT_CERTIFICATE =
  "The Node is Ready. If the machine has just restarted, check again in a minute. Otherwise it must reach port 50001 of a control plane. If that port is reachable, check the node's clock on its console.";

const START_OVER = `If its disk has a Talos that you no longer need, wipe it, which destroys that cluster. ${WIPE_OLD_TALOS}`;

/** A wipe is named last, and only where no machine is known to run this cluster. In a run, the machine may just be installing. */
function remedyFor(evidence: With<'nodeObjects'>): string {
  const isInRun = evidence.run !== undefined || evidence.pending === undefined;
  const hasCluster =
    evidence.accessFlags !== undefined ||
    evidence.isApiUp ||
    evidence.nodes.some(({ reached }) => reached.kind === 'secure');

  return isInRun || hasCluster ? harmlessRemedy(evidence) : `${harmlessRemedy(evidence)} ${START_OVER}`;
}

/** Nodes with this fault share one remedy, so it mentions workers if any of them is unreachable. */
function harmlessRemedy({ nodes, nodeObjects }: With<'nodeObjects'>): string {
  const silent = nodes.filter(({ reached }) => reached.kind === 'unreachable');
  const isReadyWorker = ({ name, isControlPlane }: NodeEvidence): boolean =>
    !isControlPlane && nodeObjects.some((one) => one.name === name && isTrue(one.conditions, 'Ready'));
  if (silent.every(isReadyWorker)) return WITHOUT_CERTIFICATE;

  return silent.some(({ isControlPlane }) => !isControlPlane)
    ? REMEDY
    : `${WAIT} If the port stays closed, check the node's power and console. Another host may be using its address.`;
}

export const talosApiClosed = defineRule({
  id: 'talos-api-closed',
  component: 'talos-api',
  follows: ['machine', 'link', 'time', 'peers'],
  reads: ['observation'],
  uses: ['nodeObjects'],
  title: 'The machine is up, but its Talos API is not listening',
  why: 'A worker starts its API only after a control plane has signed its certificate (port 50001), and only if its clock is correct. The machine may also still be booting, or have halted after booting the Talos ISO again.',
  remedy: REMEDY,
  find: onAnyNode(
    (node, evidence) =>
      node.reached.kind === 'unreachable' && {
        ...asUnreachable(node, evidence, remedyFor(evidence)),
        evidence: (node.reached.ports ?? []).filter(({ state }) => state === 'refused').map(describePort),
        involves: node.isControlPlane ? [] : namesOf(controlPlaneEvidence(evidence)),
      },
  ),
});

/** Helpers for the rules about unreachable nodes. */
import { optional } from '../../base/record.ts';
import { describePort, mayLackPermission, portHint, LOCAL_NETWORK_HINT } from '../../observe/facts/port-state.ts';
import type { Evidence, NodeEvidence } from '../evidence.ts';
import { isDisruptedByRun, powerOf, quorumNote } from '../facts.ts';
import type { Detection } from '../rule.ts';
import { conditional } from '../remedy.ts';

export function asUnreachable(
  node: NodeEvidence,
  evidence: Evidence,
): Pick<Detection, 'summary' | 'subject' | 'remedy' | 'normalDuring'> {
  if (node.reached.kind !== 'unreachable') return {};
  const { ports = [], why, hint } = node.reached;
  const [first] = ports;
  const power = powerOf(node);
  const isOn = power?.state === 'on';
  const areAllSilent = evidence.nodes.every(({ reached }) => reached.kind === 'unreachable');
  // The machines may just as well be dead, so this only adds to the rule's remedy.
  const permission =
    first !== undefined && mayLackPermission(first.state) && areAllSilent ? ` ${LOCAL_NETWORK_HINT}` : '';
  const note = `${isOn ? ` ${node.name} is powered on (${power.device}), but Talos does not answer: it is booting or hung.` : ''}${quorumNote(node, evidence)}${permission}`;
  // These port states suggest a problem on this computer, so override the rule's remedy, which assumes a fault on the node.
  const isBarred = first !== undefined && (first.state === 'no-route' || first.state === 'barred');
  return {
    ...(isOn && { subject: node.name }),
    summary: (nodes, isPlural) =>
      isPlural
        ? `${nodes} do not answer: ${first === undefined ? why : describePort(first).replace(/^\S+/, `port ${first.port}`)}.${note}`
        : `${nodes} does not answer: ${ports.map(describePort).join('; ') || why}.${note}`,
    ...optional(
      'remedy',
      hint ??
        (isBarred
          ? portHint(first.state)
          : isOn
            ? ['If it hangs, run ', conditional('ichor power cycle NODE'), '.']
            : undefined),
    ),
    normalDuring: isDisruptedByRun(node, evidence) ? ['run'] : [],
  };
}

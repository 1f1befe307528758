/** Helpers for the rules about unreachable nodes. */
import { LOCKED_VOLUME } from '../../catalog/locked-volume.ts';
import { describePort, mayLackPermission, portHint, LOCAL_NETWORK_HINT } from '../../observe/facts/port-state.ts';
import type { NodeEvidence } from '../evidence.ts';
import { isDisruptedByRun, powerOf, quorumNote } from '../facts.ts';
import type { Detection } from '../rule.ts';
import { conditional, type Remedy } from '../remedy.ts';
import type { RuleEvidence } from '../needs.ts';

const SEALED: Remedy = [
  ` If the console shows "${LOCKED_VOLUME.text}", its STATE volume is locked, which can happen after a firmware update. Do not reinstall. Run `,
  conditional('ichor doctor MESSAGE'),
  ' with that line.',
];

export function asUnreachable(
  node: NodeEvidence,
  evidence: RuleEvidence,
  usual: Remedy,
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
  const note = `${isOn ? ` ${node.name} is powered on (${power.device}), so it is either booting or hung.` : ''}${quorumNote(node, evidence)}${permission}`;

  // These port states suggest a problem on this computer, so override the rule's remedy, which assumes a fault on the node.
  const isBarred = first !== undefined && (first.state === 'no-route' || first.state === 'barred');
  const onNode = isOn ? ['If it hangs, run ', conditional('ichor power cycle NODE'), '.'] : usual;
  const isSealed = evidence.sealedNodes?.includes(node.name) === true;

  return {
    subject: isOn ? node.name : undefined,
    summary: (nodes, isPlural) =>
      isPlural
        ? `${nodes} are unreachable: ${first === undefined ? why : describePort(first).replace(/^\S+/, `port ${first.port}`)}.${note}`
        : `${nodes} is unreachable: ${ports.map(describePort).join('; ') || why}.${note}`,
    remedy: hint ?? (isBarred ? portHint(first.state) : isSealed ? [onNode, SEALED].flat() : onNode),
    normalDuring: isDisruptedByRun(node, evidence) ? ['run'] : [],
  };
}

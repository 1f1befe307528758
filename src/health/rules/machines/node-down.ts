import { describePort } from '../../../observe/facts/port-state.ts';
import type { NodeEvidence } from '../../evidence.ts';
import { isMajorityAway, lostQuorum } from '../../lost-quorum.ts';
import type { Rule } from '../../rule.ts';
import { controlPlaneEvidence, onAnyNode } from '../../search.ts';
import { failedDials } from '../../messages/failed-dials.ts';
import { asUnreachable } from '../unreachable.ts';
import { conditional, inspect, thenApply, type Remedy } from '../../remedy.ts';
import { RUNBOOK_LEAD, THE_FILE } from '../../file-terms.ts';
import type { RuleEvidence } from '../../needs.ts';

const CHECKS = [
  `Check the machine's power, network cable and console${RUNBOOK_LEAD}`,
  inspect('ichor runbook NODE'),
  '.',
];

const USUAL: Remedy = [
  ...CHECKS,
  ` To replace a dead machine, put the new one's MAC address and disk in ${THE_FILE}`,
  thenApply(' and run '),
  '.',
];

const WITHOUT_FILE: Remedy = [
  ...CHECKS,
  ' If the machine is permanently lost, run ',
  conditional('ichor remove NODE'),
  '.',
];

const WITH_ONLY_ETCD: Remedy = [
  ...CHECKS,
  ' If an upgrade does not boot, choose the previous image in the boot menu. If its disk is lost, run ',
  conditional('ichor restore FILE'),
  ', because `ichor apply` would create an empty cluster.',
];

const WITHOUT_QUORUM: Remedy = [
  ...CHECKS,
  ' Run ',
  conditional('ichor backup'),
  ' and ',
  conditional('ichor restore FILE'),
  ' only if most control planes are permanently lost.',
];

export const nodeDown: Rule = {
  id: 'node-down',
  component: 'machine',
  follows: ['machine'],
  reads: ['observation'],
  title: 'The node is unreachable',
  why: 'The machine may be off, disconnected, stuck before Talos starts, or booted from its USB drive or ISO. Its address may have changed, or a firewall may block TCP port 50000.',
  settings: [],
  remedy: USUAL,
  texts: { other: failedDials(50_000) },
  find: onAnyNode((node, evidence) => {
    const { reached } = node;
    return (
      reached.kind === 'unreachable' &&
      reached.ports?.some(({ state }) => state === 'refused' || state === 'open') !== true && {
        ...asUnreachable(node, evidence, remedyFor(node, evidence)),
        evidence: [reached.ports?.map(describePort) ?? reached.why, reached.hint ?? []].flat(),
      }
    );
  }),
};

/** No new machine can join without a quorum. */
function remedyFor({ isControlPlane }: NodeEvidence, evidence: RuleEvidence): Remedy {
  if (evidence.hasUnusedSecrets === true) return CHECKS;

  const usual = evidence.accessFlags === undefined ? USUAL : WITHOUT_FILE;
  if (isControlPlane && controlPlaneEvidence(evidence).length === 1) return WITH_ONLY_ETCD;

  const isLost = lostQuorum(evidence) !== undefined;
  const isAway = isMajorityAway(evidence);
  if (isLost && isAway) return WITHOUT_QUORUM;

  return isLost || isAway ? CHECKS : usual;
}

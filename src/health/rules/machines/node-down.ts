import { describePort } from '../../../observe/facts/port-state.ts';
import type { NodeEvidence } from '../../evidence.ts';
import { isMajorityAway, lostQuorum } from '../../lost-quorum.ts';
import type { Rule } from '../../rule.ts';
import { controlPlaneEvidence, onAnyNode } from '../../search.ts';
import { failedDials } from '../../messages/failed-dials.ts';
import { asUnreachable } from '../unreachable.ts';
import { conditional, inspect, thenApply, type Remedy } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';
import type { RuleEvidence } from '../../needs.ts';

const CHECKS = ['Check power, cable and console: ', inspect('ichor runbook NODE'), '.'];

const USUAL: Remedy = [
  ...CHECKS,
  ` To replace a dead machine, put the new one's identity in ${THE_FILE}`,
  thenApply(' and run '),
  '.',
];

const WITHOUT_FILE: Remedy = [
  ...CHECKS,
  ' If the machine is gone for good, run ',
  conditional('ichor remove NODE'),
  '.',
];

const WITH_ONLY_ETCD: Remedy = [
  ...CHECKS,
  ' If an upgrade does not boot, choose the previous image in the boot menu. If its disk is lost, run ',
  conditional('ichor restore FILE'),
  ': `ichor apply` would create an empty cluster.',
];

const WITHOUT_QUORUM: Remedy = [
  ...CHECKS,
  ' Only if most control planes are gone for good, run ',
  conditional('ichor backup'),
  ' and ',
  conditional('ichor restore FILE'),
  '.',
];

export const nodeDown: Rule = {
  id: 'node-down',
  component: 'machine',
  follows: ['machine'],
  reads: ['observation'],
  title: 'The node is unreachable',
  why: 'The machine is off, has no link, hangs before Talos starts, has booted its USB drive or ISO again, has another address, or a firewall blocks TCP port 50000.',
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
  const usual = evidence.accessFlags === undefined ? USUAL : WITHOUT_FILE;
  if (isControlPlane && controlPlaneEvidence(evidence).length === 1) return WITH_ONLY_ETCD;
  const isLost = lostQuorum(evidence) !== undefined;
  const isAway = isMajorityAway(evidence);
  if (isLost && isAway) return WITHOUT_QUORUM;
  return isLost || isAway ? CHECKS : usual;
}

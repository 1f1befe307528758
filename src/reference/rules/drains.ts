/** Rules about what may block a drain, or suffer from one. */
import type { RuleEntries } from './rule-entry.ts';

export const DRAIN_RULES = {
  'version-owner': [
    'notice',
    'tuppr or the system-upgrade-controller also upgrades this cluster.',
    'Keep the same versions in both places, or remove the controller.',
  ],
  'drain-budget': [
    'warning or notice',
    'A PodDisruptionBudget may block the drain.',
    'Scale the workload up, or confirm with `suspend:budget/NAMESPACE/NAME`.',
    'in-plan',
  ],
  'drain-finalizer': [
    'warning or notice',
    'A pod has a finalizer, which can block the drain.',
    'Check that its controller runs.',
    'in-plan',
  ],
  'drain-local-data': [
    'warning or notice',
    'An evicted pod has data on this node only.',
    'Check that the pod does not need that data.',
    'in-plan',
  ],
  'drain-no-replica': [
    'warning or notice',
    'An evicted pod has no other replica.',
    'Scale the workload up, or accept the downtime.',
    'in-plan',
  ],
  'drain-no-room': [
    'warning or notice',
    'No other node has room for an evicted pod.',
    'Add capacity, or accept the downtime.',
    'in-plan',
  ],
  'drain-outage': [
    'notice',
    'No other node can take these pods, so they are down until the node is back.',
    'Nothing to do.',
  ],
  'drain-override': [
    'notice',
    'A PodDisruptionBudget forbids evicting pods that no other node can take. They stop with their node all the same.',
    'Nothing to do, unless another tool drains the node: change the PDB first.',
  ],
  'drain-storage': [
    'warning',
    'The storage system is not healthy enough to lose a node.',
    'Wait until it has recovered.',
    'in-plan',
  ],
  'drain-unknown': [
    'warning or notice',
    'Ichor could not check what would block a drain: the plan is offline, or the Kubernetes API did not answer.',
    'Run `ichor plan` against the running cluster.',
    'in-plan',
  ],
} as const satisfies RuleEntries;

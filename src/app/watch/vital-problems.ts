/** The alerts for the failures that nothing else reports. */
import { diagnose } from '../../health/diagnose.ts';
import { VITAL_RULES } from '../../health/rules/vital-rules.ts';
import { memoizeByObject } from '../../base/once.ts';
import { isDisrupted, isPlannedOutage } from './disruptions.ts';
import type { PollResult, Problem } from './state.ts';

export const VITAL_PROBLEMS = {
  VolumeDead: 'A network volume is dead or read-only under a running pod.',
  VolumeFilling: 'A volume is nearly full, or will be within a day.',
  NodeUnderPressure: 'A node has been stalled on memory or I/O for minutes.',
  OutOfMemory: 'The kernel or Talos has killed pods for lack of memory.',
  LinkFlapping: 'A link keeps going down.',
  UnexpectedReboot: 'A node has restarted without shutting down.',
  DiskFailing: 'A disk reports that it is failing.',
  WorkloadDown: 'A Deployment or StatefulSet has had no ready pod for three minutes.',
  LoadBalancerChanged: "A LoadBalancer's address has changed or been lost.",
  ServiceUnreachable: 'A labelled Service no longer accepts connections.',
} as const;

interface VitalAlert {
  readonly name: keyof typeof VITAL_PROBLEMS;
  readonly severity: Problem['severity'];
  /** A run or an announced reboot explains it: on `any` node, or only on its `own`. */
  readonly plannedOn?: 'any' | 'own';
}

const ALERTS: Readonly<Record<string, VitalAlert>> = {
  'network-volume-dead': { name: 'VolumeDead', severity: 'critical', plannedOn: 'any' },
  'volume-filling': { name: 'VolumeFilling', severity: 'warning' },
  'node-under-pressure': { name: 'NodeUnderPressure', severity: 'warning', plannedOn: 'own' },
  'memory-kills': { name: 'OutOfMemory', severity: 'warning' },
  'link-flaps': { name: 'LinkFlapping', severity: 'warning' },
  'unexpected-reboot': { name: 'UnexpectedReboot', severity: 'warning' },
  'disk-failing': { name: 'DiskFailing', severity: 'warning' },
  'workload-down': { name: 'WorkloadDown', severity: 'critical', plannedOn: 'any' },
  'load-balancer-address': { name: 'LoadBalancerChanged', severity: 'warning' },
  'service-unreachable': { name: 'ServiceUnreachable', severity: 'critical', plannedOn: 'any' },
};

export function isVitalRule(rule: string): boolean {
  return Object.hasOwn(ALERTS, rule);
}

/** These rules are diagnosed on their own, so that no standing fault, which a screen would show as their cause, hides their alerts. */
export const vitalProblems = memoizeByObject((poll: PollResult): readonly Problem[] =>
  diagnose(poll.evidence, VITAL_RULES).flatMap(({ rule, nodes, subject, summary, remedy, since }) => {
    const alert = ALERTS[rule];
    if (alert === undefined) return [];

    return (nodes.length === 0 ? [undefined] : nodes).map((node) => ({
      name: alert.name,
      node,
      subject,
      cause: rule,
      severity: alert.severity,
      summary,
      fix: remedy,
      // What a disruption has taken down gets the usual time to come back.
      beganAt: since && alert.plannedOn ? Math.max(since, poll.disruptedAt ?? since) : since,
      isPlanned:
        alert.plannedOn === 'any' ? isDisrupted(poll) : alert.plannedOn === 'own' && isPlannedOutage(poll, node ?? ''),
    }));
  }),
);

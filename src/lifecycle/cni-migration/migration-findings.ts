/** What the user must know before a migration, and why it cannot run yet. */
import { whyClusterNotReady } from '../../observe/facts/holds.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { networkChanges } from '../config/index.ts';
import type { Draft } from '../core/step/draft.ts';
import { isPlannedChange } from '../core/step/step-kind.ts';
import type { Migration } from './migration.ts';

export function migrationFindings({ flannel: { users, hasAgent }, title, reboots }: Migration): readonly Finding[] {
  if (reboots.length === 0 && !hasAgent) return [];

  const { policies = [], stateful = [], webhooks = [] } = users ?? {};
  const findings: Finding[] = [
    {
      ...byRule('cni-migration'),
      message: `the move from flannel to ${title} is experimental. It has only been tested with one control plane and one worker`,
      hint: `The nodes reboot without a drain. Ichor ignores PodDisruptionBudgets and does not run gate commands. Health gates are checked only before the outage begins.${users === undefined ? ' A plan against the cluster lists the affected workloads and NetworkPolicies.' : ''}`,
    },
  ];

  if (policies.length > 0)
    findings.push({
      ...byRule('cni-enforces-policies'),
      message: `${title} will enforce these NetworkPolicies, which flannel ignores by default: ${policies.join(', ')}`,
      hint: 'Check that they allow the traffic that your applications need, including DNS.',
    });

  if (stateful.length > 0)
    findings.push({
      ...byRule('cni-interrupts-stateful'),
      message: `these stateful workloads lose their peers and network volumes while they run: ${stateful.join(', ')}`,
      hint: `Stop them ${hasAgent ? 'first' : 'now'}, and start them again after the run. Suspend GitOps, or it starts them again. The etcd backup does not hold their data.`,
    });

  if (webhooks.length > 0)
    findings.push({
      ...byRule('cni-blocked-by-webhooks'),
      message: `these admission webhooks cannot answer during the outage, and may block the pods of ${title}: ${webhooks.join(', ')}`,
      hint: 'Check that they leave out kube-system, or set `failurePolicy: Ignore` until the run has ended.',
    });

  return findings;
}

/** An outage ends only when every node has taken part, so it needs all of them. */
export function whyMigrationWaits(draft: Draft, { flannel, installer, agent }: Migration): string | undefined {
  const { cluster, observation } = draft.input;
  const absent = observation.nodes.find(({ node, reached }) => reached.kind !== 'secure' || draft.barred.has(node));
  if (absent !== undefined) return `it needs every node, and ${absent.node} cannot be changed now`;

  const unready = whyClusterNotReady(cluster, observation);
  if (unready !== undefined) return unready.why;
  if (installer === 'user' && flannel.hasAgent && agent?.isReady === false) return `${agent.object} is not ready`;
  if (!flannel.hasAgent) return undefined;

  const error = draft.findings.find(({ severity }) => severity === 'error');
  if (error !== undefined) return `the plan reports an error (${error.rule})`;

  // The change may be the firewall rule for the new CNI.
  const unsent = observation.nodes.find((seen) =>
    networkChanges(seen).some((one) => !isPlannedChange(draft, seen.node, one)),
  );
  return unsent && `a change of the network or firewall of ${unsent.node} must be applied first`;
}

/** With `mayPass`, other steps of the run come first, and it then plans again. */
export function waitFinding({ title }: Migration, why: string, mayPass: boolean): Finding {
  return {
    severity: mayPass ? 'warning' : 'error',
    rule: 'cni-migration-waits',
    message: `the move from flannel to ${title} is not planned yet: ${why}`,
    hint: 'The move is planned as soon as that is resolved. `ichor status` shows what is missing.',
  };
}

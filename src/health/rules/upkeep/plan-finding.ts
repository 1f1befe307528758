import { inspect } from '../../remedy.ts';
import { defineRule, type RuleDetection } from '../../rule.ts';

/** A fallback, so that no view misses what a plan knows about the cluster. */
export const planFinding = defineRule({
  id: 'plan-finding',
  component: 'upkeep',
  severity: 'warning',
  reads: ['observation'],
  uses: ['clusterFindings'],
  normalDuring: ['boot', 'run'],
  title: 'The plan reports a problem with the running cluster',
  why: 'Ichor found it when comparing the cluster with the cluster file.',
  settings: [],
  remedy: [inspect('ichor plan'), ' shows it in full.'],
  find: ({ clusterFindings }) =>
    clusterFindings.map(({ rule, node, message, hint }) => ({
      ...(node !== undefined && { node }),
      subject: rule,
      message: `The plan reports ${rule}`,
      evidence: [message],
      summary: (nodes: string, isPlural: boolean) => `${message} (${rule}${isPlural ? `, affects ${nodes}` : ''})`,
      remedy: hint,
    })),
});

/** The rules, components and checks that describe the fault of a finding in their own words. */
const SAME_FAULT: Readonly<Record<string, readonly string[]>> = {
  'balancer-backends': ['endpoint'],
  downgrade: ['talos-version-differs', 'kubernetes-version-differs'],
  'etcd-alarm': ['etcd-full', 'etcd-corrupt'],
  'etcd-kept-alone': ['etcd', 'etcd-member'],
  'etcd-member-missing': ['machine', 'etcd', 'etcd-member'],
  'etcd-without-majority': ['machine', 'etcd', 'etcd-member'],
  'image-content': ['extension-missing', 'kernel-argument-missing'],
  'image-not-booted': ['next-boot-differs'],
  'image-unread': ['facts-unreported'],
  'kubernetes-upgrade': ['kubernetes-version-differs', 'kubernetes-upgrade-unfinished'],
  'manifest-deleted': ['manifest-object-missing'],
  'manifest-stays': ['two-proxies'],
  'node-disk-pressure': ['disk-full'],
  'not-in-effect': ['setting-not-in-effect'],
  'other-next-boot': ['next-boot-differs'],
  renumbered: ['address-changed'],
  'stored-config': ['config-staged'],
  'talos-downgrade': ['talos-version-differs'],
  'volume-disk-foreign': ['volume-without-room'],
  'volume-disk-missing': ['volume-without-disk'],
  'volume-locked': ['disk'],
};

/** True for a finding that another rule quotes, or reports by itself. */
export function isRepeatedFinding(one: RuleDetection, all: readonly RuleDetection[]): boolean {
  if (one.rule !== planFinding) return false;

  const { subject = '', node, evidence } = one;
  const names = new Set([subject, ...(SAME_FAULT[subject] ?? [])]);

  return all.some(
    (other) =>
      other.rule !== planFinding &&
      (node === undefined || (other.node ?? node) === node) &&
      ([other.rule.id, other.rule.component, other.subject ?? ''].some((name) => names.has(name)) ||
        other.evidence.some((line) => evidence.includes(line))),
  );
}

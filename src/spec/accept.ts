/** `accept`: warnings that the owner of the file has decided to live with. */
import { nearest } from '../catalog/nearest.ts';
import { byRule, RULES, whyNotAcceptable, type Rule } from '../reference/rules/rules.ts';
import type { Finding } from './finding.ts';
import type { Acceptance, Cluster } from './model.ts';

type ClusterAcceptances = Pick<Cluster, 'accept' | 'originOf' | 'gitops'>;

/**
 * Downgrades each accepted finding to a notice with its reason. Errors are never accepted. Must run before the findings of several nodes are
 * merged.
 */
export function markAccepted({ accept }: Pick<Cluster, 'accept'>, findings: readonly Finding[]): readonly Finding[] {
  if (accept === undefined) return findings;
  return findings.map((finding) => {
    const entry = accept.find((one) => acceptsFinding(one, finding));
    return entry === undefined ? finding : { ...finding, severity: 'notice', accepted: entry.reason };
  });
}

export function isAccepted({ accepted }: Finding): boolean {
  return accepted !== undefined;
}

/** Warns about `accept` entries that can never take effect. */
export function invalidAcceptances(cluster: ClusterAcceptances): readonly Finding[] {
  return (cluster.accept ?? []).flatMap(({ rule: name }, index): readonly Finding[] => {
    const rule = RULES.get(name);
    const why = rule === undefined ? 'Ichor has no such rule' : whyNotAcceptable(rule);
    if (why === undefined) return [];

    const guess = rule === undefined ? nearest(name, RULES.keys()) : undefined;
    const where = cluster.originOf(['accept', index, 'rule'])?.where;

    return [
      {
        ...byRule('accept-invalid'),
        message: `\`${name}\` cannot be accepted: ${why}`,
        hint: guess === undefined ? 'Remove the entry.' : `Did you mean \`${guess}\`?`,
        where,
      },
    ];
  });
}

/**
 * Warns about `accept` entries, or nodes listed in them, that match no finding. `findings` must be complete for the rule categories in
 * `examined`.
 */
export function unusedAcceptances(
  cluster: ClusterAcceptances,
  findings: readonly Finding[],
  examined: readonly Rule['about'][],
): readonly Finding[] {
  return (cluster.accept ?? []).flatMap((entry, index): readonly Finding[] => {
    const rule = RULES.get(entry.rule);
    if (rule === undefined || whyNotAcceptable(rule) !== undefined || !examined.includes(rule.about)) return [];

    // Only `status` and the doctor look for backups.
    if (entry.rule === 'no-backup') return [];
    // Only a plan knows whether a running node lacks the pin of its address.
    if (entry.rule === 'depends-on-extension') return [];

    // The CNI's values may be in Git, which only a plan that installs the CNI reads.
    if (entry.rule === 'cni-needs-crds' && cluster.gitops !== undefined) return [];

    // What is found in the repository depends on this computer's checkout and keys.
    if (entry.rule.startsWith('git-') && entry.rule !== 'git-file-unreadable' && cluster.gitops !== undefined)
      return [];

    const found = findings.filter((finding) => finding.rule === entry.rule);
    const unaffectedNodes = entry.nodes?.filter((node) => !found.some((finding) => finding.node === node));
    if (unaffectedNodes === undefined ? found.length > 0 : unaffectedNodes.length === 0) return [];

    const isOfCluster = found.some(({ node }) => node === undefined);
    const isPartly = unaffectedNodes !== undefined && unaffectedNodes.length < (entry.nodes?.length ?? 0);

    return [
      {
        ...byRule('accept-unused'),
        message: `\`${entry.rule}\` is accepted, but is not reported${unaffectedNodes === undefined ? ' any more' : ` for ${unaffectedNodes.join(', ')}`}`,
        hint: isOfCluster
          ? 'The warning is about the cluster, not one node: remove `nodes` from the entry.'
          : isPartly
            ? `Remove ${unaffectedNodes.join(', ')} from the entry.`
            : 'Remove the entry.',
        where: cluster.originOf(['accept', index, 'rule'])?.where,
      },
    ];
  });
}

function acceptsFinding({ rule: name, nodes }: Acceptance, finding: Finding): boolean {
  if (finding.rule !== name || finding.severity === 'error' || !isAcceptable(name)) return false;
  return nodes === undefined || (finding.node !== undefined && nodes.includes(finding.node));
}

function isAcceptable(name: string): boolean {
  const rule = RULES.get(name);
  return rule !== undefined && whyNotAcceptable(rule) === undefined;
}

/** Says how to run a plan that these findings stop. Empty if one of them cannot be accepted. */
export function acceptanceHint(failures: readonly Finding[]): string {
  if (!failures.every(({ rule }) => isAcceptable(rule))) return '';
  const entries = new Set(failures.map(({ rule }) => `{ rule: ${rule}, reason: "…" }`));
  return `To run it anyway, add \`accept: [${[...entries].join(', ')}]\` to the cluster file.`;
}

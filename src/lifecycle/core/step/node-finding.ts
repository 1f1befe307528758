/** A finding about one node, with the place in the file that declares it. */
import type { Finding } from '../../../spec/finding.ts';
import type { NodeSpec } from '../../../spec/model.ts';

export function about(node: NodeSpec, remark: Pick<Finding, 'severity' | 'rule' | 'message' | 'hint'>): Finding {
  const where = node.origin.where;
  return { ...remark, node: node.name, ...(where === undefined ? {} : { where }) };
}

/** Names of the nodes for which nothing may be planned: not ours, not the machine that is meant, or sure to be lost by its config. */
export function barredNodes(findings: readonly Finding[]): ReadonlySet<string> {
  return new Set(
    findings.flatMap((finding) => (finding.severity === 'error' && finding.node !== undefined ? [finding.node] : [])),
  );
}

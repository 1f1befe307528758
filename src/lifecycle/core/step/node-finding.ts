/** Builds a finding about one node, with the node's position in the file. */
import type { Finding } from '../../../spec/finding.ts';
import type { NodeSpec } from '../../../spec/model.ts';

export function findingAboutNode(
  node: NodeSpec,
  remark: Pick<Finding, 'severity' | 'rule' | 'message' | 'hint'>,
): Finding {
  const where = node.origin.where;
  return { ...remark, node: node.name, where };
}

/** Returns the nodes that get no steps because of an error finding, such as a foreign machine, a wrong identity or a config that would break them. */
export function barredNodes(findings: readonly Finding[]): ReadonlySet<string> {
  return new Set(
    findings.flatMap((finding) => (finding.severity === 'error' && finding.node !== undefined ? [finding.node] : [])),
  );
}

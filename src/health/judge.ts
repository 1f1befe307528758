/** The one list of a cluster's results. Each check and each rule is good, failed, or unknown with its reason. Pure. */
import type { Cause } from './diagnose.ts';
import type { Evidence, NodeEvidence } from './evidence.ts';
import { resultsOfChecks, type HealthResult } from './results.ts';
import type { Rule } from './rule.ts';
import { RULES } from './rules/all.ts';
import { whyOutOfReach } from './search.ts';

export interface Judged {
  readonly evidence: Evidence;
  readonly causes: readonly Cause[];
}

/** A node that is yet to be installed has no result, and neither has a rule whose sources were not read. */
export function resultsOf({ evidence, causes }: Judged): readonly HealthResult[] {
  const { conditions, sources, pending } = evidence;
  const nodes = evidence.nodes.filter(({ name }) => pending?.newNodes.includes(name) !== true);
  const named = nodes.map(({ name, isControlPlane, facts }) => ({
    name,
    isControlPlane,
    registeredAs: facts.kubernetesNode?.name,
  }));
  const rules = RULES.filter(({ reads }) => reads?.every((source) => sources.includes(source)));

  return [
    ...resultsOfChecks(conditions, named),
    ...rules.flatMap((rule) => {
      const others = [...failuresOf(rule, causes), ...unknownsOf(rule, evidence, nodes)];
      return others.length > 0 ? others : { id: rule.id, state: 'good' as const };
    }),
  ];
}

/** A fault that another one explains has failed all the same. */
function failuresOf({ id }: Rule, causes: readonly Cause[]): readonly HealthResult[] {
  return causes
    .flatMap((cause) => [cause, ...cause.consequences])
    .filter(({ rule }) => rule === id)
    .flatMap(({ nodes, subject, message }) =>
      (nodes.length === 0 ? [undefined] : nodes).map((node) => ({ id, node, subject, state: 'failed', why: message })),
    );
}

function unknownsOf(rule: Rule, evidence: Evidence, nodes: readonly NodeEvidence[]): readonly HealthResult[] {
  const { id, whyUnknown = whyOutOfReach } = rule;

  return [undefined, ...nodes].flatMap((node) => {
    const why = whyUnknown(evidence, node);
    return why === false ? [] : { id, node: node?.name, state: 'unknown', why };
  });
}

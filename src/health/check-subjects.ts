/** Says what each health check looks at. A cause in the same place and on the same nodes is the same fault, which a view shows once. Pure. */
import type { Condition } from './condition.ts';
import type { Cause } from './diagnose.ts';
import type { Rule } from './rule.ts';
import { RULES } from './rules/all.ts';

/** Components, or single rules where a check sees only a corner of one. */
const SUBJECTS: Readonly<Record<string, readonly string[]>> = {
  'talos-api': ['bundle', 'machine', 'talos-api'],
  'memory-sizes': ['machine'],
  'no-diagnostics': [
    'time',
    'disk',
    'images',
    'runtime',
    'etcd-member',
    'etcd',
    'kubelet',
    'control-plane',
    'controllers',
    'extensions',
    'address-overlap',
    'serving-certificate-pending',
    'label-refused',
  ],
  'volumes-ready': ['disk'],
  'etcd-healthy': ['etcd'],
  'etcd-members': ['etcd'],
  'kubelet-healthy': ['kubelet'],
  'boot-finished': ['kubelet'],
  'kubernetes-api': ['api'],
  endpoint: ['endpoint', 'address-taken'],
  'nodes-registered': ['node'],
  'nodes-ready': ['node', 'kubelet'],
  'nodes-schedulable': ['node-cordoned'],
  'node-edited': ['label-refused'],
  'static-pods': ['serving-certificate-pending'],
  certificates: ['serving-certificate-pending'],
  'pod-network': ['cni'],
  coredns: ['coredns-down', 'no-cluster-dns', 'pod-dns-mismatch'],
  gitops: ['gitops-not-in-sync'],
  'image-content': ['extension-missing'],
  'feature-longhorn': ['longhorn-disk-full', 'longhorn-disk-broken'],
};

const RULE_BY_ID = new Map(RULES.map((rule) => [rule.id, rule]));

export function looksAt(check: string, { id, component }: Rule): boolean {
  return SUBJECTS[check]?.some((name) => name === id || name === component) === true;
}

/** The names of the failed or waiting checks whose fault is among these causes. */
export function diagnosedChecks(causes: readonly Cause[], conditions: readonly Condition[]): ReadonlySet<string> {
  return new Set(conditions.filter((check) => isDiagnosed(check, causes)).map(({ name }) => name));
}

function isDiagnosed(condition: Condition, causes: readonly Cause[]): boolean {
  const { name, state, nodes: failing = [] } = condition;
  if (state !== 'failed' && state !== 'waiting') return false;

  // What a rule knows of a feature only makes its check wait, so a failure of that check is another fault, unless a disk is missing.
  if (state === 'failed' && name.startsWith('feature-')) return lacksOnlyDisks(condition, causes);

  // A warning never stands for a failure, or a view would show nothing for its exit code.
  const same = causes.filter((cause) => {
    const rule = RULE_BY_ID.get(cause.rule);
    return rule !== undefined && looksAt(name, rule) && (cause.severity === 'error' || state === 'waiting');
  });

  return (
    same.length > 0 && failing.every((node) => same.some(({ nodes }) => nodes.length === 0 || nodes.includes(node)))
  );
}

/** True if a feature fails only on nodes where its volume has no disk. */
function lacksOnlyDisks({ explainedNodes = [] }: Condition, causes: readonly Cause[]): boolean {
  const diskless = causes
    .filter(({ rule, severity }) => rule === 'volume-without-disk' && severity === 'error')
    .flatMap(({ nodes }) => nodes);

  return explainedNodes.length > 0 && explainedNodes.every((node) => diskless.includes(node));
}

/** Rules about a run that installs or changes the CNI. */
import type { RuleEntries } from './rule-entry.ts';

export const CNI_RULES = {
  'cni-differs-from-git': [
    'warning',
    '`network.cni` differs from the chart in Git. Ichor installs the chart from Git.',
    'Remove `version` and `values`, or change them in Git.',
    'in-plan',
  ],
  'cni-lacks-for-talos': [
    'warning',
    "The CNI's values in Git lack settings that Talos needs.",
    'Add them in Git first.',
    { breaks: ['addon-install'] },
  ],
  'cni-not-from-git': [
    'warning',
    'The CNI is installed as the cluster file says, because its chart could not be read from Git.',
    'Set `checkout` to a local clone.',
    'in-plan',
  ],
  'cni-migration': [
    'warning',
    'The plan moves the cluster from flannel to another CNI, which is experimental.',
    'Plan for an outage of all pods, and back up their data.',
    'in-plan',
  ],
  'cni-migration-waits': [
    'error or warning',
    'The move from flannel needs every node, a healthy etcd, and the other network changes of the file.',
    'Resolve the reported problem, and run `ichor apply` again.',
    'in-plan',
  ],
  'cni-enforces-policies': [
    'warning',
    'NetworkPolicies that flannel has ignored take effect with the new CNI.',
    'Check that they allow the traffic that your applications need.',
    'in-plan',
  ],
  'cni-interrupts-stateful': [
    'warning',
    'Stateful workloads are running, and would lose their peers and network volumes during the move from flannel.',
    'Stop them first, and start them again afterwards.',
    'in-plan',
  ],
  'cni-blocked-by-webhooks': [
    'warning',
    'Admission webhooks for pods cannot answer during the move from flannel.',
    'Make them leave out kube-system, or set `failurePolicy: Ignore` for that time.',
    'in-plan',
  ],
  'cni-waits-for-kube-proxy': [
    'warning',
    'The CNI still routes Service traffic, so Ichor does not change it until kube-proxy runs.',
    'Run `ichor apply --confirm sync:manifests`.',
    'in-plan',
  ],
} as const satisfies RuleEntries;

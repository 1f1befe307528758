/** The rules about what an edit does to the workloads and clients of a running cluster. */
import type { RuleEntries } from './rule-entry.ts';

export const EDIT_EFFECT_RULES = {
  'node-port-closed': [
    'warning',
    "The new firewall closes a Service's NodePort for clients that could reach it.",
    'Open the port with a NetworkRuleConfig.',
    'in-plan',
  ],
  'node-port-stays-open': [
    'warning',
    "The new firewall does not close a Service's NodePort, because the CNI serves it in place of kube-proxy.",
    'Close it in the Service, or in the values of the CNI.',
    'in-plan',
  ],
  'workloads-cannot-restart': [
    'warning',
    'After the new taints, no node would take a new pod of a running workload.',
    'Add a toleration, or leave a node without the taint.',
    'in-plan',
  ],
  'cloud-controller-missing': [
    'warning',
    'The kubelet gets `cloud-provider: external`, and no cloud controller manager runs. A new Node then stays tainted.',
    'Install the controller first, or remove the setting.',
    'in-plan',
  ],
  'certificate-name-dropped': [
    'warning',
    "A name is removed from the API server's certificate, so clients that use it fail.",
    'Change their kubeconfigs first, or keep the name.',
    'in-plan',
  ],
  'edit-reverted': [
    'warning',
    'An earlier run applied this very edit, saw it break something, and reverted it.',
    'Undo or correct the edit, unless you have fixed the cause.',
    'in-plan',
  ],
} as const satisfies RuleEntries;

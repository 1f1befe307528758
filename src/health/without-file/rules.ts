/** Fits the rules to a cluster without a file. Those that compare with the file are left out, and a few get other words or signs. */
import { isTrue } from '../../kubernetes/port.ts';
import { hostOfUrl } from '../../spec/ip.ts';
import { membersOf } from '../facts.ts';
import { hostnameChanged } from '../rules/machines/hostname-changed.ts';
import { conditional, inspect } from '../remedy.ts';
import { defineRule, type Finder, type Rule } from '../rule.ts';
import { ipsOf, onNodes } from '../search.ts';
import type { With } from '../needs.ts';

/** Only a cluster file reveals these faults, or makes them faults. */
export const RULES_OF_FILE: ReadonlySet<string> = new Set([
  'address-missing',
  'boot-media-too-old',
  'bundle-outdated',
  'bundle-shared',
  'change-pending',
  'extension-missing',
  'install-disk-ambiguous',
  'install-disk-missing',
  'inventory-conflict',
  'kernel-argument-missing',
  'kubernetes-upgrade-unfinished',
  'kubernetes-version-differs',
  'node-left-over',
  'plan-finding',
  'platform-differs',
  'runs-from-other-disk',
  'stray-ca',
  'talos-version-differs',
  'volume-not-encrypted',
  'volume-type-pending',
]);

const EDIT = conditional('ichor talosctl NODE -- edit machineconfig');

/** A Node that is not Ready has the address of a machine that is registered under another name. */
const findFormerNode: Finder<With<'nodeObjects'>> = onNodes((node, { nodeObjects }) => {
  const label = node.facts.identity?.hostname?.split('.')[0];
  const here = nodeObjects.filter(({ internalIps = [] }) => internalIps.some((ip) => ipsOf(node).includes(ip)));
  const running = here.find(({ name }) => name.split('.')[0] === label)?.name;
  const left = here.find(({ name, conditions }) => name !== running && !isTrue(conditions, 'Ready'));
  if (running === undefined || left === undefined) return false;

  return {
    summary: (nodes) => `${nodes} has the address of the Node ${left.name}, which is not Ready`,
    evidence: [`the Node ${left.name} is not Ready, and has the address ${left.internalIps?.join(', ')} of ${running}`],
    involves: [left.name],
    remedy: [
      `If the machine was ${left.name}, set that hostname again (`,
      EDIT,
      '). To keep the new name, or if the machine is a new one, run ',
      conditional('kubectl delete node', left.name),
      '.',
    ],
  };
});

/** etcd has only addresses for a member that its node has lost. */
const findFormerAddress: Finder = onNodes((node, evidence) => {
  const member = membersOf(evidence).find(({ hostname }) => hostname === node.facts.identity?.hostname);
  const listed = member?.peerUrls.map(hostOfUrl) ?? [];
  const { etcd } = node.facts;
  if (node.addresses === undefined || (etcd?.kind === 'member' && etcd.healthy)) return false;
  if (listed.length === 0 || listed.some((ip) => ipsOf(node).includes(ip))) return false;

  return {
    subject: node.name,
    evidence: [`it runs at ${node.wanted.address}, and etcd still has ${listed.join(', ')} for its member`],
  };
});

export const WITHOUT_FILE: Readonly<Record<string, Partial<Rule>>> = {
  'hostname-changed': defineRule({
    ...hostnameChanged,
    title: "The node's hostname differs from the Node at its address",
    needs: ['nodeObjects'],
    uses: [],
    find: findFormerNode,
  }),
  'address-changed': {
    title: "The node's address has changed",
    remedy: [
      'Wait until etcd has the new address, which takes about three minutes. Or give the node its old address again (',
      EDIT,
      ', or the DHCP server).',
    ],
    find: findFormerAddress,
  },
  'other-cluster': {
    why: "Its certificate is not signed by this cluster's Talos CA. The address is reused, or the disk comes from another cluster.",
    remedy:
      'Check which machine has that address. If it has replaced a node, reset it and send it a config of this cluster.',
  },
  'in-maintenance': {
    remedy: [
      'Apply its machine config with the tool that created the cluster, or with ',
      conditional('talosctl apply-config --insecure -n ADDRESS --file FILE'),
      '.',
    ],
  },
  'etcd-unlisted-member': {
    title: 'etcd has a member that is not a control plane',
    remedy: ['Remove the member with ', conditional('ichor remove NAME'), '.'],
  },
  'etcd-bad-argument': {
    remedy: ['Correct or remove the argument in the machine config (', EDIT, '). etcd gets it at the next boot.'],
  },
  'cni-missing': { remedy: 'Install your CNI, or find out why its DaemonSet is gone.' },
  'cilium-capabilities': {
    remedy: "In Cilium's Helm values, drop the capability SYS_MODULE, and set `cgroup.autoMount.enabled: false`.",
  },
  'node-cordoned': {
    remedy: ['Unless somebody is working on the node, run ', conditional('kubectl uncordon NODE'), '.'],
  },
  'nvidia-driver': {
    remedy:
      "Give the node's image the NVIDIA driver and the container toolkit of the same version, and load the driver's modules in its machine config.",
  },
  'module-not-loaded': {
    remedy: ["Correct the module's name or remove it (", EDIT, "), or add its extension to the node's image."],
  },
  'tailscale-key': { remedy: ['Put a new reusable key into TS_AUTHKEY of the ExtensionServiceConfig (', EDIT, ').'] },
  'probe-not-run': {
    remedy: 'Fix the reported error. The nodes must be able to pull busybox from docker.io, or from its mirror.',
  },
  'talosconfig-expires': { why: 'Without a valid certificate, no node accepts this talosconfig.' },
  'config-staged': {
    title: 'The node has a staged config',
    why: 'Any reboot of the node applies it.',
    remedy: [
      'Check that the changes are intended. ',
      inspect('ichor talosctl NODE -- get machineconfig persistent -o yaml'),
      ' shows that config.',
    ],
  },
};

/** These replace the remedy of each detection too, and not only that of the rule. */
const ALWAYS: Readonly<Record<string, string>> = {
  'config-in-try-mode': 'Do not apply another config to the node until Talos has reverted this one.',
  'talosconfig-expires': 'While it is valid, `talosctl config new FILE` gets a new one from a control plane.',
};

export function rulesWithoutFile(rules: readonly Rule[]): readonly Rule[] {
  return rules
    .filter(({ id }) => !RULES_OF_FILE.has(id))
    .map((own) => {
      const rule = { ...own, ...WITHOUT_FILE[own.id] };
      const remedy = ALWAYS[own.id];
      if (remedy === undefined) return rule;
      return { ...rule, remedy, find: (...input) => (rule.find?.(...input) ?? []).map((one) => ({ ...one, remedy })) };
    });
}

/** Requirements and tests shared by the runtimes that run pods in virtual machines. */
import { byRule } from '../../reference/rules/rules.ts';
import type { Probe } from '../probes/probe.ts';
import type { FeatureProof } from './addon.ts';
import type { FeatureRemark, FeatureUse } from './feature.ts';

export const KVM: Probe = { kind: 'file', path: '/dev/kvm' };
export const OTHER_KERNEL: Probe = {
  kind: 'unseen',
  what: 'in a pod that uses this RuntimeClass, `uname -r` should show a different kernel than the node’s',
};

export function ownKernelProof(runtimeClassName: string): FeatureProof {
  return {
    what: 'a pod of the RuntimeClass has a kernel of its own',
    // The release string of a Talos kernel contains "talos".
    scripts: ['case "$(uname -r)" in *talos*) echo "the pod runs on the kernel of the node"; exit 1 ;; esac'],
    spec: { runtimeClassName },
  };
}

export function lintNestedVirtualisation({ node }: FeatureUse): readonly FeatureRemark[] {
  if (!node.isVirtual) return [];
  return [
    {
      ...byRule('kata-nested'),
      message: `\`${node.name}\` is a virtual machine: Kata needs /dev/kvm, so enable nested virtualisation and set the CPU type to host`,
    },
  ];
}

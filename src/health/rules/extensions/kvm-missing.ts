import { defineRule } from '../../rule.ts';
import { inPods } from '../../search.ts';

export const kvmMissing = defineRule({
  id: 'kvm-missing',
  component: 'workloads',
  reads: ['pods'],
  needs: ['pods'],
  title: 'A pod needs KVM, but its node does not provide it',
  why: 'The node is a VM without nested virtualization, or virtualization is off in the firmware.',
  remedy: "Set the VM's CPU type to `host`, and switch nested virtualization on.",
  texts: { other: ['Could not access KVM kernel module'], assumed: ['/dev/kvm: no such file'] },
  find: inPods,
});

/** Container runtimes besides runc: Kata, gVisor, and simple ones that need only an extension and a RuntimeClass. */
import type { FeatureDefinition } from './feature.ts';
import { featureNodeLabels, runtimeClass } from './in-cluster.ts';
import { KVM, lintNestedVirtualisation, OTHER_KERNEL, ownKernelProof } from './virtualisation.ts';

const RUNTIME_REMOVAL = [
  'Remove the pods that use the RuntimeClass first.',
  'Then remove the feature; an upgrade removes the extension. The run prints the command that deletes the RuntimeClass.',
];
const EXTENSIONS = 'https://github.com/siderolabs/extensions/tree/main/container-runtime';

export const KATA: FeatureDefinition = {
  name: 'kata',
  title: 'Kata Containers: pods in virtual machines (Cloud Hypervisor)',
  options: {},
  image: () => ({ extensions: ['kata-containers'] }),
  lint: lintNestedVirtualisation,
  checks: () => [KVM, { kind: 'runtime-class', handler: 'kata' }, OTHER_KERNEL],
  // The overhead values come from the extension's documentation.
  manifests: (use) => [
    runtimeClass({ feature: 'kata', name: 'kata', handler: 'kata', overhead: { memory: '130Mi', cpu: '250m' } }, use),
  ],
  config: (use) => ({ documents: featureNodeLabels('kata', use) }),
  addon: () => ({
    // The RuntimeClass is deployed by the machine config.
    namespace: 'kube-system',
    proof: ownKernelProof('kata'),
  }),
  removal: RUNTIME_REMOVAL,
  notes: [
    'Pods with hostNetwork or privileged are not supported.',
    'The kata-qemu handler requires Talos 1.14 or later.',
  ],
  source: `${EXTENSIONS}/kata-containers`,
};

export const GVISOR: FeatureDefinition = {
  name: 'gvisor',
  title: 'gVisor sandbox',
  options: {},
  // Talos sets this sysctl to 0 for hardening, but the sandbox needs user namespaces.
  image: () => ({ extensions: ['gvisor'], sysctls: { 'user.max_user_namespaces': '11255' } }),
  checks: () => [
    { kind: 'runtime-class', handler: 'runsc' },
    { kind: 'unseen', what: 'in a pod that uses this RuntimeClass, `dmesg` should print gVisor’s boot messages' },
  ],
  manifests: (use) => [runtimeClass({ feature: 'gvisor', name: 'gvisor', handler: 'runsc' }, use)],
  config: (use) => ({ documents: featureNodeLabels('gvisor', use) }),
  removal: RUNTIME_REMOVAL,
  notes: ['Nodes with /dev/kvm also have the handler runsc-kvm.'],
  source: `${EXTENSIONS}/gvisor`,
};

/** Runtimes that need only an extension and a RuntimeClass. */
export const PLAIN_RUNTIMES: readonly FeatureDefinition[] = [
  plainRuntime('spin', 'WebAssembly with Spin', 'wasmtime-spin-v2'),
  plainRuntime('wasmedge', 'WebAssembly with WasmEdge'),
  plainRuntime('crun', 'The crun runtime'),
  plainRuntime('youki', 'The youki runtime'),
];

function plainRuntime(name: string, title: string, className: string = name): FeatureDefinition {
  return {
    name,
    title,
    options: {},
    image: () => ({ extensions: [name] }),
    checks: () => [{ kind: 'runtime-class', handler: name }],
    manifests: (use) => [runtimeClass({ feature: name, name: className, handler: name }, use)],
    config: (use) => ({ documents: featureNodeLabels(name, use) }),
    removal: RUNTIME_REMOVAL,
    source: `${EXTENSIONS}/${name}`,
  };
}

/** Changes of v1alpha1 that need a reboot on Talos ≤ 1.13 (CanApplyImmediate). */
import { parseDocuments } from './config.ts';
import { at, treeAt, type Tree } from './tree.ts';

/** Fields of `machine` that take effect at once. */
const NO_REBOOT_MACHINE_FIELDS = [
  'ca',
  'acceptedCAs',
  'certSANs',
  'time',
  'install',
  'network',
  'sysctls',
  'sysfs',
  'logging',
  'controlPlane',
  'kubelet',
  'kernel',
  'pods',
  'seccompProfiles',
  'nodeLabels',
  'nodeAnnotations',
  'nodeTaints',
  'registries',
];
const NO_REBOOT_FEATURES = [
  'kubernetesTalosAPIAccess',
  'kubePrism',
  'hostDNS',
  'imageCache',
  'nodeAddressSortAlgorithm',
];

export function needsReboot(before: string, after: string): boolean {
  return JSON.stringify(rebootOnlyFields(before)) !== JSON.stringify(rebootOnlyFields(after));
}

/** The v1alpha1 fields whose changes need a reboot. */
function rebootOnlyFields(text: string): Tree {
  const legacy = parseDocuments(text).find((document) => at(document, 'kind') === undefined) ?? {};
  const machine = without(treeAt(legacy, 'machine'), [...NO_REBOOT_MACHINE_FIELDS, 'features']);
  const features = without(treeAt(legacy, 'machine', 'features'), NO_REBOOT_FEATURES);
  return { ...without(legacy, ['debug', 'cluster', 'machine']), machine, features };
}

function without(tree: Tree, keys: readonly string[]): Tree {
  return Object.fromEntries(
    Object.entries(tree)
      .filter(([key]) => !keys.includes(key))
      .sort(([a], [b]) => (a < b ? -1 : 1)),
  );
}

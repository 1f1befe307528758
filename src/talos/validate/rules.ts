/** The validation rules by document kind. Unlisted kinds have none, and v1alpha1 is in `rules/legacy.ts`. */
import type { DocumentRules } from './rule.ts';
import { bgpRules } from './rules/bgp.ts';
import { containerRules } from './rules/containers.ts';
import { etcdRules } from './rules/etcd.ts';
import { hostResourceRules } from './rules/host-resources.ts';
import { inlineDataRules } from './rules/inline-data.ts';
import { kubernetesRules } from './rules/kubernetes.ts';
import { linkRules } from './rules/links.ts';
import { networkRules } from './rules/network.ts';
import { registryRules } from './rules/registries.ts';
import { runtimeRules } from './rules/runtime.ts';
import { storageRules } from './rules/storage.ts';
import { virtualMachineRules } from './rules/virtual-machines.ts';
import { volumeRules } from './rules/volumes.ts';

export const documentRules: DocumentRules = {
  ...bgpRules,
  ...containerRules,
  ...etcdRules,
  ...hostResourceRules,
  ...inlineDataRules,
  ...kubernetesRules,
  ...linkRules,
  ...networkRules,
  ...registryRules,
  ...runtimeRules,
  ...storageRules,
  ...virtualMachineRules,
  ...volumeRules,
};

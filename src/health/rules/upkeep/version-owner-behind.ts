import { ownerText } from '../../../kubernetes/version-owners.ts';
import { isNewer } from '../../newer-versions.ts';
import { defineRule } from '../../rule.ts';
import { nodeObjectOf, onNodes } from '../../search.ts';

export const versionOwnerBehind = defineRule({
  id: 'version-owner-behind',
  component: 'upkeep',
  reads: ['observation'],
  needs: ['versionOwners'],
  title: 'An upgrade controller may downgrade the node',
  why: 'tuppr and the system-upgrade-controller install the version in their custom resource, even over a newer one.',
  remedy: 'Set the running version in that resource, or delete it. With GitOps, do so in Git.',
  severity: 'warning',
  find: onNodes(({ name, facts }, { versionOwners }) => ({
    evidence: versionOwners.flatMap((owner) => {
      const runs = (owner.product === 'Talos' ? facts.talos : facts.kubernetesNode?.kubelet) ?? '';
      const version = owner.enforced[nodeObjectOf({ name, facts })] ?? '';
      return isNewer(runs, version) ? `it runs ${runs}, but ${ownerText({ ...owner, version })}` : [];
    }),
  })),
});

import type { Rule } from '../../rule.ts';
import { onAnyNode } from '../../search.ts';
import { isOutdated } from '../../../observe/facts/bundle-state.ts';
import { thenApply } from '../../remedy.ts';
import { FOREIGN_CERTIFICATE } from '../../../reference/start-over.ts';

export const otherCluster: Rule = {
  id: 'other-cluster',
  component: 'machine',
  reads: ['observation'],
  title: 'The machine belongs to another cluster',
  why: 'Its certificate is not signed by the Talos CA of this bundle. The bundle was regenerated or rotated, the address is reused, or the disk comes from another cluster. A node in maintenance mode gives talosctl the same error.',
  settings: [],
  remedy: [`${FOREIGN_CERTIFICATE} After either`, thenApply(', run '), '.'],
  texts: { talos: ['certificate signed by unknown authority'] },
  find: onAnyNode(
    ({ reached }, { bundle }) =>
      reached.kind === 'foreign' &&
      !isOutdated(bundle, 'talos-ca') && { evidence: [`${reached.address}: ${reached.why}`] },
  ),
};

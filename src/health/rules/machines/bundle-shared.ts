import { COMPONENTS, type Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';

export const bundleShared: Rule = {
  id: 'bundle-shared',
  component: 'bundle',
  reads: ['observation'],
  fails: 'status',
  title: 'The secrets bundle belongs to another cluster',
  why: 'A cluster runs with these secrets, and none of its control planes is in the cluster file. Usually its directory was copied.',
  remedy: ['A cluster that has run keeps the bundle. Give the new one its own.'],
  find: (evidence, matches) =>
    inFindings('bundle-shared')(evidence, matches).map((one) => ({
      ...one,
      hides: COMPONENTS.filter((component) => component !== 'bundle'),
    })),
};

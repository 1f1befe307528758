import { COMPONENTS, type Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';

export const bundleShared: Rule = {
  id: 'bundle-shared',
  component: 'bundle',
  reads: ['observation'],
  fails: 'status',
  title: 'The secrets bundle belongs to another cluster',
  why: 'A running cluster uses these secrets, but none of its control planes is in the cluster file. Usually its directory was copied.',
  remedy: ['Keep the bundle for the existing cluster, and generate another for the new one.'],
  find: (evidence, matches) =>
    inFindings('bundle-shared')(evidence, matches).map((one) => ({
      ...one,
      hides: COMPONENTS.filter((component) => component !== 'bundle'),
    })),
};

import { COMPONENTS, type Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';

export const bundleShared: Rule = {
  id: 'bundle-shared',
  component: 'bundle',
  reads: ['observation'],
  fails: 'status',
  title: 'The secrets bundle belongs to another cluster',
  why: 'A cluster of another name runs with these secrets, on machines that the cluster file does not name. Usually its folder was copied.',
  remedy: ['A cluster that has run keeps the bundle. Give the new one its own.'],
  find: (evidence, matches) =>
    inFindings('bundle-shared')(evidence, matches).map((one) => ({
      ...one,
      hides: COMPONENTS.filter((component) => component !== 'bundle'),
    })),
};

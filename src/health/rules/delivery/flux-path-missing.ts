import type { Rule } from '../../rule.ts';

export const fluxPathMissing: Rule = {
  id: 'flux-path-missing',
  component: 'workloads',
  title: "A Kustomization's path is not in its source",
  why: 'The directory is misspelt, is not pushed to that branch, or is ignored.',
  remedy: "Write `spec.path` from the repository's root, with forward slashes, and push the directory.",
  texts: { other: ['kustomization path not found'] },
};

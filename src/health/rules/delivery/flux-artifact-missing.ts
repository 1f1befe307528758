import type { Rule } from '../../rule.ts';

export const fluxArtifactMissing: Rule = {
  id: 'flux-artifact-missing',
  component: 'workloads',
  title: 'The registry does not have the artifact that Flux asks for',
  why: 'The tag was never published or was deleted, or the URL points to another repository.',
  remedy: 'Correct `ref` or `url` of the OCIRepository, and push.',
  texts: { other: ['artifact digest … MANIFEST_UNKNOWN'] },
};

import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const kindUnknown: Rule = {
  id: 'kind-unknown',
  component: 'workloads',
  title: 'The cluster does not serve this kind in this API version',
  why: "Its CRD is not installed yet, the API version was removed or is too new, or the kind is misspelt. Flux cannot apply a Kustomization that contains both a chart and that chart's custom resources.",
  remedy: [
    inspect('kubectl api-resources -o wide'),
    ' lists the kinds. Correct `apiVersion`, or install the CRD first. With Flux, use a separate Kustomization and `dependsOn`.',
  ],
  texts: { other: ['no matches for kind'] },
};

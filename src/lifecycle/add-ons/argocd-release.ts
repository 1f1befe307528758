/** Reports that Argo CD runs under another release name than the cluster file gives. */
import type { Recipe } from '../../addons/recipe.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';
import type { Finding } from '../../spec/finding.ts';
import { addonState, type WantedAddon } from './addon-state.ts';
import { byRule } from '../../reference/rules/rules.ts';

export function releaseNameFindings(recipe: Recipe, { adopts }: WantedAddon, seen: Observation): readonly Finding[] {
  const wanted = recipe.name === 'gitops' ? recipe.written?.release : undefined;
  if (wanted === undefined) return [];
  const { installed, foreign } = addonState(recipe.name, seen);
  const recorded = (foreign ?? installed)?.release;
  const { namespace } = recorded ?? recipe.source;
  const names = ((seen.platform && valueOf(seen.platform))?.gitOpsTools ?? [])
    .filter(({ product, object }) => product === 'argocd' && object.includes(` ${namespace}/`))
    .map(({ release }) => release ?? recorded?.name ?? 'argocd');
  const [running] = names;
  if (running === undefined) return [];
  const adopted = recorded?.name ?? wanted;
  if (adopts === true && !names.includes(adopted))
    return [
      {
        ...byRule('other-gitops'),
        message: `Argo CD runs as the release ${running}, so adopting it as ${adopted} would install a second Argo CD`,
        hint:
          recorded === undefined
            ? `Set \`gitops.argocd.release\` to ${running}.`
            : `Remove Helm's outdated record with \`kubectl -n ${namespace} delete secret -l owner=helm,name=${adopted}\`.`,
      },
    ];
  if (names.includes(wanted)) return [];
  return [
    {
      severity: 'notice',
      rule: 'addon-not-in-effect',
      message: `Argo CD runs as the release ${running} and keeps that name, so \`release: ${wanted}\` takes effect only in a rebuild`,
      hint: `Use ${running} in the cluster file and in Git. To rename it without a rebuild, let Git install ${wanted}; \`ichor doctor\` then says how to remove ${running}.`,
    },
  ];
}

/** Reports that Argo CD runs under another release name than the cluster file gives. */
import type { Recipe } from '../../addons/recipe.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';
import type { Finding } from '../../spec/finding.ts';
import { addonState, type WantedAddon } from './addon-state.ts';
import { byRule } from '../../reference/rules/rules.ts';

export function releaseNameFindings(recipe: Recipe, { adopts }: WantedAddon, seen: Observation): readonly Finding[] {
  const wanted = recipe.name === 'gitops' ? recipe.written?.release : undefined;
  if (wanted === undefined) return [];

  const { recorded, namespace, names } = runningReleases(recipe, seen);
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

/** Warns if a rebuild installs Argo CD under another name than one that runs, since Git may bring that one back beside it. */
export function rebuiltReleaseFindings(recipe: Recipe, old: Observation): readonly Finding[] {
  const { name, product, source, written, onlySyncs } = recipe;
  if (name !== 'gitops' || product !== 'argocd' || source.kind !== 'chart' || onlySyncs === true) return [];

  const { names } = runningReleases(recipe, old);
  const other = names.find((one) => one !== source.release);

  // If two run and the file names one of them, the other is the leftover.
  if (other === undefined || names.includes(written?.release ?? '')) return [];

  return [
    {
      ...byRule('rebuild-other-release'),
      addon: name,
      message: `the new cluster gets Argo CD as the release ${source.release}, but the release ${other} runs now`,
      hint: `If Git installs Argo CD as ${other}, set \`gitops.argocd.release\` to ${other}, or the first sync adds a second Argo CD.`,
    },
  ];
}

function runningReleases(recipe: Recipe, seen: Observation) {
  const { installed, foreign } = addonState(recipe.name, seen);
  const recorded = (foreign ?? installed)?.release;
  const { namespace } = recorded ?? recipe.source;
  const names = ((seen.platform && valueOf(seen.platform))?.gitOpsTools ?? [])
    .filter(({ product, object }) => product === 'argocd' && object.includes(` ${namespace}/`))
    .map(({ release }) => release ?? recorded?.name ?? 'argocd');

  return { recorded, namespace, names };
}

/** Finds the paths that a build names and the repository lacks. */
import { isFluxSync, specOf } from '../../../addons/git/deployment.ts';
import { nameOf, pathIn, resolveInRepository, type GitDocument } from '../../../addons/git/held-chart.ts';
import { absenceIn, listedPaths } from '../../../addons/git/listed-paths.ts';
import { kustomizeOf } from '../../../addons/git/repository-charts.ts';
import { fieldsOf, textField } from '../../../base/record.ts';
import type { Finding } from '../../../spec/finding.ts';
import { findingAt } from '../../../spec/lint/rule.ts';
import { placeIn, type Survey } from './survey.ts';

type IsAbsent = (path: string) => boolean;

const MISSING = {
  rule: 'git-path-missing',
  hint: 'Correct the path, or add the missing file. Paths are case-sensitive, and files that Git ignores do not count.',
} as const;

export function pathFindings(survey: Survey): readonly Finding[] {
  const { cluster, files, root, hasPlainRoot, hasIncludes, kustomizations, syncs } = survey;
  const isAbsent = absenceIn(files);
  if (root !== undefined && isAbsent(root)) {
    const message = `the repository has no directory ${root}, where the cluster's sync begins`;
    return [findingAt(cluster, { ...MISSING, severity: hasPlainRoot ? 'warning' : 'notice', message }, ['gitops'])];
  }

  if (hasIncludes) return [];

  return [
    // The resources of an unreadable kustomization are only guessed.
    ...kustomizations.flatMap((one) => (one.unreadable ? [] : listFindings(one, one.file, survey, isAbsent))),
    ...syncs.flatMap((sync) => syncFindings(sync, survey, isAbsent)),
  ];
}

/** `lister` is the file in which the entries are written. */
function listFindings(
  kustomization: GitDocument,
  lister: string,
  survey: Survey,
  isAbsent: IsAbsent,
): readonly Finding[] {
  const kustomize = kustomizeOf(survey.files);
  return listedPaths(kustomization).flatMap(({ written, path, use }): readonly Finding[] => {
    // Flux generates a kustomization only for the folder at which a build begins.
    const isBare = use === 'resource' && kustomize.isFolder(path) && !kustomize.kustomizations.has(path);
    if (!isBare && !isAbsent(path)) return [];
    const message = `this file lists ${written}, and the repository has no ${isBare ? pathIn(path, 'kustomization.yaml') : path}`;
    return [{ ...MISSING, severity: survey.severity, message, where: placeIn(survey, lister, written) }];
  });
}

function syncFindings(sync: GitDocument, survey: Survey, isAbsent: IsAbsent): readonly Finding[] {
  const { file, fields, unknown, unreadable } = sync;
  const spec = isFluxSync(sync) ? specOf(sync) : fieldsOf(specOf(sync)['source']);
  const written = textField(spec, 'path') ?? '';
  const folder = resolveInRepository('', written);

  // A variable, or a change that Ichor could not apply, may give another path.
  if (folder === undefined || written.includes('{') || (unknown ?? unreadable) !== undefined) return [];
  if (isAbsent(folder)) {
    const message = `the ${String(fields['kind'])} ${nameOf(sync).name} syncs the directory ${folder}, which the repository lacks`;
    return [{ ...MISSING, severity: survey.severity, message, where: placeIn(survey, file, written) }];
  }

  if (spec['ignoreMissingComponents'] === true) return [];

  const added = { file: pathIn(folder, 'kustomization.yaml'), fields: { components: spec['components'] } };
  return listFindings(added, file, survey, isAbsent);
}

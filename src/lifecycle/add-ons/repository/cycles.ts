/** Finds folders that include each other, and Flux Kustomizations that wait for each other. */
import { specOf } from '../../../addons/git/deployment.ts';
import { nameOf, type GitDocument } from '../../../addons/git/held-chart.ts';
import { kustomizeOf } from '../../../addons/git/repository-charts.ts';
import { fieldsOf, listField, textField } from '../../../base/record.ts';
import type { Finding } from '../../../spec/finding.ts';
import { placeIn, type Survey } from './survey.ts';

export function cycleFindings(survey: Survey): readonly Finding[] {
  const { files, kustomizations, syncs, severity } = survey;
  const { cycles } = kustomizeOf(files);
  const ofFolders = kustomizations.flatMap(({ file }): readonly Finding[] => {
    const folders = cycles.get(file)?.map((folder) => folder || '.');
    if (folders === undefined) return [];
    const message = `Kustomize cannot build directories that include each other: ${folders.join(' → ')}`;
    const hint = 'Remove one of these entries, and move what the directories share into another one.';
    return [{ rule: 'git-cycle', severity, message, hint, where: placeIn(survey, file) }];
  });
  const ofSyncs = waitingCycles(syncs).map((cycle): Finding => ({
    rule: 'git-cycle',
    severity,
    message: `these Kustomizations wait for each other: ${cycle.map((one) => nameOf(one).name).join(' → ')}`,
    hint: 'Remove one of these entries of `dependsOn`.',
    where: placeIn(survey, cycle[0]?.file ?? '', 'dependsOn'),
  }));

  return [...ofFolders, ...ofSyncs];
}

/** Each cycle ends with its first member. */
function waitingCycles(syncs: readonly GitDocument[]): readonly (readonly GitDocument[])[] {
  const certain = syncs.filter(({ unknown }) => unknown === undefined);
  const byName = new Map<string, GitDocument>(
    certain.map((one) => [`${nameOf(one).namespace}/${nameOf(one).name}`, one]),
  );
  const needsOf = (sync: GitDocument): GitDocument[] =>
    listField(specOf(sync), 'dependsOn')
      .map(fieldsOf)
      // An expression may be true of a Kustomization that is not ready.
      .filter((one) => one['readyExpr'] === undefined)
      .flatMap(
        (one) => byName.get(`${textField(one, 'namespace') ?? nameOf(sync).namespace}/${textField(one, 'name')}`) ?? [],
      );
  const unfollowed = new Map([...byName.values()].map((sync) => [sync, needsOf(sync)] as const));
  const cycles: GitDocument[][] = [];

  for (const start of byName.values()) {
    const way = [start];
    while (way.length > 0) {
      const next = unfollowed.get(way.at(-1) ?? start)?.pop();
      if (next === undefined) way.pop();
      else if (way.includes(next)) cycles.push([...way.slice(way.indexOf(next)), next]);
      else way.push(next);
    }
  }

  return cycles;
}

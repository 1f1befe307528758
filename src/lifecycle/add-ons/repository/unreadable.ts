/** Names the files that the GitOps tool, or Ichor, cannot read. */
import { unreadableText, type UnreadableFile } from '../../../addons/git/held-chart.ts';
import { cniAndRepository, unreadableCniFiles } from '../../../addons/git/held-cni.ts';
import { unreadableFilesOf } from '../../../addons/git/named-chart.ts';
import { groupBy } from '../../../base/node-names.ts';
import { bootstrapCharts, isInGit } from '../../../spec/bootstrap/roles.ts';
import type { Finding } from '../../../spec/finding.ts';
import { placeIn, syncText, type Survey } from './survey.ts';

interface Entry {
  readonly problem: UnreadableFile;
  /** The item of the chain, or the CNI, that needs the file. */
  readonly needer?: string;
  readonly isBuilt?: true;
}

export function unreadableFindings(survey: Survey): readonly Finding[] {
  const groups = groupBy(entriesOf(survey), ({ problem }) => unreadableText(problem));
  return [...groups.values()].map((entries): Finding => {
    const { file, line = 1, column = 1, why, hint, isInvalid, isUnknownForm } = entries[0].problem;
    const needers = [...new Set(entries.flatMap(({ needer }) => needer ?? []))].join(', ');
    const fails = isInvalid && survey.severity === 'warning' && entries.some(({ isBuilt }) => isBuilt);
    const build = fails ? survey.builds.find(({ files }) => files.includes(file)) : undefined;
    const ofOthers = build === undefined ? 'Ichor cannot read this file' : `Flux cannot build ${syncText(build)}`;

    return {
      rule: 'git-file-unreadable',
      severity: fails || (needers !== '' && !isUnknownForm) ? 'warning' : 'notice',
      message: `${needers === '' ? ofOthers : `Ichor cannot read ${needers} from Git`}: ${why}`,
      hint,
      where: { ...placeIn(survey, file), line, column },
    };
  });
}

function entriesOf({ cluster, inGit, unreadable }: Survey): readonly Entry[] {
  const items = bootstrapCharts(cluster).filter(isInGit);
  const cni = cniAndRepository(cluster)?.wants;
  const neededBy = (needer: string, problems: readonly UnreadableFile[]): readonly Entry[] =>
    problems.map((problem) => ({ problem, needer }));

  return [
    // A look-up of charts also follows the Kustomizations that may be those of another repository.
    ...(items.length > 0 || cni !== undefined ? inGit.unreadable.map((problem) => ({ problem })) : []),
    ...unreadable.map((problem): Entry => ({ problem, isBuilt: true })),
    ...items.flatMap((item) => neededBy(item.name, unreadableFilesOf(item, inGit))),
    ...(cni ? neededBy(cni.product === 'chart' ? 'the CNI' : cni.product, unreadableCniFiles(cni, inGit)) : []),
  ];
}

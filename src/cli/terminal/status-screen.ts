/** The whole screen of `ichor status`: the cluster's health, and below it what runs there. */
import type { UnreadyWorkload } from '../../health/evidence.ts';
import { visibleText } from '../../base/visible-text.ts';
import { ONLY_WITH_FILE } from '../../health/sources.ts';
import { importHint } from '../../health/without-file/commands.ts';
import { renderAddonLine, renderAddons } from './addon-table.ts';
import { renderGitOps } from './gitops-table.ts';
import { renderStatus, type StatusView } from './status.ts';
import { renderUnreadyWorkloads, renderWorkloadLine } from './unready-workloads.ts';
import { wrapText } from './wrap.ts';
import type { Application } from '../../kubernetes/addons/applications.ts';
import type { BackupSummary } from '../../health/gather/protection.ts';
import { renderBackupLine, withOneBackupWarning } from './backup-line.ts';
import type { VolumeUsage } from '../../health/vitals/volume-usage.ts';
import { renderVolumeUsage } from './volume-usage.ts';
import { notPermittedIn } from '../../health/overall.ts';

export interface StatusScreen extends StatusView {
  readonly unreadyWorkloads: readonly UnreadyWorkload[];
  readonly applications?: readonly Application[];
  readonly volumes?: readonly VolumeUsage[];
  readonly backupSummary?: BackupSummary;
  /** A sentence for each volume that grows at the next boot. */
  readonly growth?: readonly string[];
}

/** What needs no attention takes a line at most, so that the verdict stays in sight. `isVerbose` gives tables instead. */
export function renderStatusScreen(screen: StatusScreen): string {
  const { observation, conditions, unreadyWorkloads, isVerbose = false } = screen;
  const causes = withOneBackupWarning(screen.causes);
  const countsWorkloads = !isVerbose && observation.nodes.some(({ reached }) => reached.kind === 'unreachable');
  const lines = [
    ...(screen.growth ?? []),
    countsWorkloads ? renderWorkloadLine(unreadyWorkloads) : undefined,
    isVerbose ? undefined : renderAddonLine(observation, countsWorkloads && unreadyWorkloads.length > 0),
    renderGitOps(observation, conditions),
    screen.backupSummary && renderBackupLine(screen.backupSummary, { now: observation.at, causes }, screen.colours),
  ].flatMap((line) => (line === undefined ? [] : wrapText(line, screen.columns)));
  const tables = [
    countsWorkloads ? undefined : renderUnreadyWorkloads(unreadyWorkloads, isVerbose),
    isVerbose ? renderVolumeUsage(screen.volumes ?? []) : undefined,
    isVerbose ? renderAddons(observation) : undefined,
    renderApplications(screen),
  ].flatMap((table) => table ?? []);
  const parts = [[renderStatus({ ...screen, causes }), ...lines].join('\n'), ...tables];

  return [...parts, ...notesWithoutFile(screen, parts)].join('\n\n');
}

function notesWithoutFile(
  { cluster: { running }, observation, results, columns }: StatusScreen,
  shown: readonly string[],
): readonly string[] {
  if (running === undefined) return [];

  const gaps = [
    'Not examined:',
    ...[...running.unread, ...notPermittedIn(results), ONLY_WITH_FILE].map((line) => `  ${visibleText(line)}`),
  ];
  const hint = importHint(shown, running.flags, observation.nodes);

  return [...(hint === undefined ? [] : [visibleText(hint)]), gaps.join('\n')].map((text) => wrapText(text, columns));
}

/** A URL stays on one line, so that it can be copied. */
function renderApplications({ applications = [], columns }: StatusScreen): string | undefined {
  if (applications.length === 0) return undefined;

  const width = Math.max(...applications.map(({ name }) => name.length));
  const lines = applications.flatMap(({ name, url = '-', unready }) => [
    `  ${name.padEnd(width)}  ${url}`,
    ...(unready === undefined ? [] : [wrapText(`    ${unready}`, columns)]),
  ]);

  return ['Applications', ...lines].join('\n');
}

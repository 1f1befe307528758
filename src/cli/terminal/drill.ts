/** The result of `ichor drill node`. */
import { renderDuration } from '../../base/duration.ts';
import { visibleText } from '../../base/visible-text.ts';
import type { NodeDrill } from '../../lifecycle/core/index.ts';
import { renderTable } from './table.ts';

export function renderDrill(drill: NodeDrill): string {
  const { endpointSilentMs, notReadyMs, unwatchedMs, longestPending, healthyMs } = drill;
  const seen = (ms: number): string => (ms === 0 ? 'not seen' : renderDuration(ms));

  return renderTable(
    ['WHAT', 'HOW LONG'],
    [
      [
        'no answer at the endpoint',
        endpointSilentMs === undefined
          ? 'not measured: unreachable from here before the drill'
          : seen(endpointSilentMs),
      ],
      ['Node not Ready', seen(notReadyMs)],
      [
        'longest Pending pod',
        longestPending ? `${renderDuration(longestPending.ms)} (${visibleText(longestPending.pod)})` : seen(0),
      ],
      ...(unwatchedMs === undefined ? [] : [['no API server: Node and pods not watched', renderDuration(unwatchedMs)]]),
      ['until full recovery', renderDuration(healthyMs)],
    ],
  );
}

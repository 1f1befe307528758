/** Lists active and resolved alerts. It is folded, since the top of the page reports what is wrong now. */
import type { AlertsView, AlertView } from '../../src/server/ui/model.ts';
import { useLive } from '../api.ts';
import { pathOf } from '../route.ts';
import { dateTime, span } from '../words.ts';
import { Loaded, Prose, State, RelativeTime } from './basics.tsx';
import { Table } from './list.tsx';

export function Alerts({ cluster }: { readonly cluster: string }) {
  return (
    <Loaded live={useLive<AlertsView>(pathOf('clusters', cluster, 'alerts'))}>
      {({ alerts, watchedSince }) => (
        <Table
          title="Alerts"
          items={alerts}
          isFolded
          aside={counts(alerts)}
          columns={[
            [
              'Alert',
              ({ name, node }) => (
                <>
                  <b>{name}</b>
                  <p class="dim">{node}</p>
                </>
              ),
              'tight',
            ],
            ['State', (alert) => <State of={alert} />, 'tight'],
            ['Began', (alert) => <AlertStartTime of={alert} />, 'tight'],
            ['Summary', ({ text }) => <Prose text={text} />, 'dim wide fill'],
          ]}
          textOf={({ name, word, text }) => `${name} ${word} ${text}`}
          empty={`There has been no alert since ${dateTime(watchedSince)}, when Ichor started watching.`}
        />
      )}
    </Loaded>
  );
}

function counts(alerts: readonly AlertView[]): string {
  const active = alerts.filter(({ endedAt }) => endedAt === undefined).length;
  return alerts.length === 0 ? 'none' : `${active} active, ${alerts.length - active} resolved`;
}

function AlertStartTime({ of: { since, mayBeOlder, endedAt } }: { readonly of: AlertView }) {
  return (
    <>
      {mayBeOlder ? 'unknown' : <RelativeTime at={since} />}
      {mayBeOlder && (
        <p class="dim">
          first seen <RelativeTime at={since} />
        </p>
      )}
      {endedAt !== undefined && <p class="dim">{`seen for ${span((endedAt - since) / 1000)}`}</p>}
    </>
  );
}

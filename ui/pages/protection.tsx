/** The pages for a cluster's backups and certificates. */
import type { ProtectionView } from '../../src/server/ui/model.ts';
import { useLive } from '../api.ts';
import { Loaded, Notes, Prose, State, RelativeTime } from '../parts/basics.tsx';
import { Table } from '../parts/list.tsx';
import { pathOf } from '../route.ts';
import { dateTime, size } from '../words.ts';

export function ProtectionPage({ cluster }: { readonly cluster: string }) {
  return (
    <Loaded live={useLive<ProtectionView>(pathOf('clusters', cluster, 'protection'), 5_000)}>
      {({ notes, backups, certificates, place }) => (
        <>
          <Notes notes={notes} />
          <Table
            title="Backups"
            items={backups}
            aside={<span class="dim mono wide">{place}</span>}
            columns={[
              ['Taken', ({ takenAt }) => dateTime(takenAt), 'tight'],
              ['Age', ({ takenAt }) => <RelativeTime at={takenAt} />, 'tight'],
              ['Size', ({ sizeBytes }) => size(sizeBytes), 'tight'],
              ['By', ({ source }) => source, 'tight wide'],
              ['Location', ({ location }) => location, 'mono dim fill wide'],
            ]}
            textOf={({ source, location }) => `${source} ${location}`}
            empty="There is no backup. `ichor backup` takes one."
          />
          <Table
            title="Certificates"
            items={certificates}
            columns={[
              ['Name', ({ name }) => name, 'name'],
              ['Where', ({ place: where }) => where],
              ['State', (one) => <State of={one} />, 'tight'],
              [
                'Expires',
                ({ expiresAt }) =>
                  expiresAt === undefined ? <span class="dim">never</span> : <RelativeTime at={expiresAt} />,
                'tight',
              ],
              ['Renewal', ({ renewal }) => <Prose text={renewal} />, 'dim wide'],
            ]}
            textOf={(one) => `${one.name} ${one.place} ${one.word}`}
            empty="No certificate was read."
          />
        </>
      )}
    </Loaded>
  );
}

/** The pages for a cluster's backups and certificates. */
import type { ProtectionView } from '../../src/server/ui/model.ts';
import { useLive } from '../api.ts';
import { Loaded, Notes, Prose, State, RelativeTime } from '../parts/basics.tsx';
import { Table, type Column } from '../parts/list.tsx';
import { pathOf } from '../route.ts';
import { dateTime } from '../words.ts';
import { decimalSize } from '../../src/base/byte-size.ts';

export function ProtectionPage({ cluster, hasFile }: { readonly cluster: string; readonly hasFile: boolean }) {
  return (
    <Loaded live={useLive<ProtectionView>(pathOf('clusters', cluster, 'protection'), 5_000)}>
      {({ notes, backups, volumes, certificates, place, noBackups }) => (
        <>
          <Notes notes={notes} />
          {hasFile && (
            <Table
              title="Backups"
              items={backups}
              aside={<span class="dim mono wide">{place}</span>}
              columns={[
                ['Taken', ({ takenAt }) => dateTime(takenAt), 'tight'],
                ['Age', ({ takenAt }) => <RelativeTime at={takenAt} />, 'tight'],
                ['Size', ({ sizeBytes }) => decimalSize(sizeBytes), 'tight'],
                ['By', ({ source }) => source, 'tight wide'],
                ['Location', ({ location }) => location, 'mono dim fill wide'],
              ]}
              textOf={({ source, location }) => `${source} ${location}`}
              empty={place === undefined ? 'The list of backups is not available.' : noBackups}
            />
          )}
          {hasFile && volumes && (
            <Table
              title="PVCs"
              items={volumes}
              columns={[
                ['PVC', ({ claim }) => claim, 'name'],
                ['Node', ({ node }) => node ?? ''],
                ['State', (one) => <State of={one} />, 'tight'],
                ['Last backup', ({ backedUpAt }) => (backedUpAt ? <RelativeTime at={backedUpAt} /> : 'none'), 'tight'],
              ]}
              textOf={({ claim, node = '', word }) => `${claim} ${node} ${word}`}
              empty="There is no local-path PVC."
            />
          )}
          <Certificates certificates={certificates} />
        </>
      )}
    </Loaded>
  );
}

type Certificate = ProtectionView['certificates'][number];

const COLUMNS: readonly Column<Certificate>[] = [
  ['Name', ({ name }) => name, 'name'],
  ['Where', ({ place }) => place],
  ['State', (one) => <State of={one} />, 'tight'],
  [
    'Expires',
    ({ expiresAt }) =>
      expiresAt === undefined ? (
        <span class="dim">never</span>
      ) : (
        <>
          <RelativeTime at={expiresAt} />
          <p class="dim">{dateTime(expiresAt).slice(0, 'YYYY-MM-DD'.length)}</p>
        </>
      ),
    'tight',
  ],
  ['Renewal', ({ renewal }) => <Prose text={renewal} />, 'dim'],
];

function Certificates({ certificates }: Pick<ProtectionView, 'certificates'>) {
  const valid = certificates.filter(({ tone }) => tone === 'good');
  const others = certificates.filter(({ tone }) => tone !== 'good');
  const table = {
    columns: COLUMNS,
    textOf: ({ name, place, word }: Certificate) => `${name} ${place} ${word}`,
    empty: 'No certificate was read.',
  };

  return (
    <>
      {(others.length > 0 || valid.length === 0) && (
        <Table {...table} title="Certificates that need attention" items={others} />
      )}
      {valid.length > 0 && (
        <Table {...table} title="Valid certificates" items={valid} isFolded aside={`${valid.length}, nothing to do`} />
      )}
    </>
  );
}

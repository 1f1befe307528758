/** The page that names the live fact behind each key. */
import { KEY_READ_BACKS, type KeyReadBack } from '../../src/observe/key-read-backs.ts';
import { READ_BACKS } from '../../src/observe/read-back/compare.ts';
import { code, page, table } from './markdown.ts';

export function readBacksPage(): string {
  const keysOf = ({ keys }: KeyReadBack): string => keys.split(' ').map(code).join(', ');
  const observed = KEY_READ_BACKS.filter(({ evidence }) => evidence.length > 0);

  return page(
    'Read-backs',
    '`ichor plan` compares the file with each node\'s config, and the config with what runs. A setting that a node has accepted and does not run is listed under "Not in effect", with what it waits for, and the exit code is 2. A value that you remove, and DHCP that you switch off, are compared only in the config.',
    table(
      ['Keys', 'Compared with', 'Not compared'],
      observed.map((entry) => [keysOf(entry), `${entry.text}${resourcesOf(entry)}`, entry.notCompared ?? '']),
    ),
    '## Keys without a live fact',
    table(
      ['Keys', 'Reason'],
      KEY_READ_BACKS.filter((entry) => !observed.includes(entry)).map((entry) => [keysOf(entry), entry.text]),
    ),
  );
}

function resourcesOf({ evidence }: KeyReadBack): string {
  const type = Object.entries(READ_BACKS).find(([name]) => name === evidence[0])?.[1].reads[0];
  return type === undefined ? '' : ` (${code(`talosctl get ${type.toLowerCase()}`)})`;
}

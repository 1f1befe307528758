import { expect, test } from 'vitest';
import { parseAftereffects } from './aftereffect-record.ts';

test.each([
  [
    'pods with `hostNetwork` or `dnsPolicy: Default` keep it',
    'pods with `hostNetwork` or `dnsPolicy: Default` keep it',
  ],
  ['run `ichor destroy --yes` now', "run 'ichor destroy --yes' now"],
  ['run\n  ichor talosctl cp-1 -- reset', 'run ichor talosctl cp-1 -- reset'],
])('the recorded text %j is shown as %j', (text, shown) => {
  const record = { bootId: '1', entries: [{ kind: 'stays', memory: 'hosts', key: '', text }] };

  const parsed = parseAftereffects({ 'ichor.dev/aftereffects': JSON.stringify(record) });

  expect(parsed?.entries.map((entry) => entry.text)).toEqual([shown]);
});

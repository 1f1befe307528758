import { expect, test } from 'vitest';
import { changeConfig } from '../../lifecycle/config/steps/change-config.ts';
import { stepOf } from '../../../test/support/step-table.ts';
import { withShortSettings } from './short-settings.ts';
import { changeText } from '../../lifecycle/config/config-differences.ts';

test('a list entry that replaces another is named once', () => {
  const differences = [
    { document: 'v1alpha1', path: 'network.nameservers[1]', change: 'added', to: '2001:4860:4860::8888' },
    { document: 'v1alpha1', path: 'network.nameservers[1]', change: 'removed', from: '2606:4700:4700::1111' },
    { document: 'v1alpha1', path: 'machine.env.A', change: 'removed' },
  ] as const;
  const changes = differences.map(changeText);
  const wordings = new Map(differences.map((one) => [changeText(one), [one]]));
  const step = stepOf(changeConfig, { changes, places: [], restarts: [] });

  expect(withShortSettings(`in effect: ${changes.join(', ')}`, { step, wordings })).toBe(
    'in effect: network.nameservers[1], without machine.env.A',
  );
});

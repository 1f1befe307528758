import { expect, test } from 'vitest';
import { changeConfig } from '../../lifecycle/config/steps/change-config.ts';
import { stepOf } from '../../../test/support/step-table.ts';
import { withShortSettings } from './short-settings.ts';

test('a list entry that replaces another is named once', () => {
  const changes = [
    'network.nameservers[1] = 2001:4860:4860::8888',
    'without network.nameservers[1] (2606:4700:4700::1111)',
    'without machine.env.A',
  ];
  const step = stepOf(changeConfig, { changes, places: [], restarts: [] });

  expect(withShortSettings(`in effect: ${changes.join(', ')}`, { step })).toBe(
    'in effect: network.nameservers[1], without machine.env.A',
  );
});

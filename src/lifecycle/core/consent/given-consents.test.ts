import { expect, test } from 'vitest';
import type { Consent } from './consent.ts';
import { GivenConsents } from './given-consents.ts';

const consent = (action: Consent['action'], subject = 'w-1'): Consent => ({
  action,
  subject,
  loss: action,
  need: 'optional',
});
const PLANNED = [consent('reboot'), consent('move'), consent('erase', 'w-2/sdb'), consent('downgrade', 'cp-1/etcd')];

test('a value gives the consent that it spells, and no other', () => {
  const given = new GivenConsents(['reboot:w-1']);

  expect(given.match(PLANNED).flatMap(({ givenAs }) => givenAs ?? [])).toEqual(['reboot:w-1']);
  expect(given.refusalOfBareValues(PLANNED)).toBeUndefined();
});

test.each([
  ['w-1', '--confirm reboot:w-1,move:w-1`'],
  ['w-2/sdb', '--confirm erase:w-2/sdb`'],
  ['etcd/cp-1', '--confirm downgrade:cp-1/etcd`'],
  ['window', '--confirm skip:window`'],
  ['manifests', '--confirm sync:manifests`'],
  ['w-9', 'ACTION:SUBJECT'],
])('%s gives no consent, and is refused with the full form', (typed, form) => {
  const given = new GivenConsents([typed]);

  expect(given.match(PLANNED)).toEqual(PLANNED);
  expect(given.refusalOfBareValues(PLANNED)).toMatchObject({ code: 'refused', hint: expect.stringContaining(form) });
});

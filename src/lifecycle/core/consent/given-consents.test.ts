import { expect, test } from 'vitest';
import type { Consent } from './consent.ts';
import { GivenConsents } from './given-consents.ts';

const NODES = ['cp-1', 'w-1', 'gates', 'longhorn', 'etcd'].map((name) => ({ name }));
const consent = (action: Consent['action']): Consent => ({ action, subject: 'w-1', loss: action, need: 'optional' });

test.each([
  ['cp-1/sdb', 'erase:cp-1/sdb'],
  ['cp-1/u-data', 'erase:cp-1/u-data'],
  ['cp-1/etcd', 'erase:cp-1/etcd'],
  ['etcd/cp-1', 'downgrade:cp-1/etcd'],
  ['etcd/sdb', 'erase:etcd/sdb'],
  ['config/w-1', 'downgrade:w-1/config'],
  ['member/w-1', 'forget:member/w-1'],
  ['rename/w-1', 'rename:w-1'],
  ['volumes/w-1', 'orphan:w-1/volumes'],
  ['unsaved/cp-1', 'skip:backup/cp-1'],
  ['budget/default/db', 'suspend:budget/default/db'],
  ['window', 'skip:window'],
  ['manifests', 'sync:manifests'],
  ['keep', 'erase:kept-secrets'],
  ['move:w-1', 'move:w-1'],
])('%s means %s and nothing else', (typed, word) => {
  expect([...new GivenConsents([typed], NODES).words]).toEqual([word]);
});

test.each([
  ['gates', 'skip:gates'],
  ['longhorn', 'remove:addon/longhorn'],
])('if a node is named %s, that value does not also mean %s', (typed, word) => {
  expect(new GivenConsents([typed], []).words).toContain(word);
  expect(new GivenConsents([typed], NODES).words).not.toContain(word);
});

test('a bare name keeps the meaning that the first plan gave it', () => {
  const given = new GivenConsents(['w-1'], NODES);

  expect(given.settle([consent('reboot'), consent('reboot')])).toBeUndefined();

  expect([...given.words]).toEqual(['reboot:w-1', 'interrupt:w-1']);
  expect(given.match([consent('reboot'), consent('move')]).map(({ givenAs }) => givenAs)).toEqual(['w-1', undefined]);
});

test('an ambiguous bare name is refused, even if one of its meanings is also given in full', () => {
  const given = new GivenConsents(['w-1', 'reboot:w-1'], NODES);

  expect(given.settle([consent('reboot'), consent('move')])).toMatchObject({ code: 'refused' });
});

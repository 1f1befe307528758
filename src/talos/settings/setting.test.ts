import { expect, test } from 'vitest';
import { isNestedWith, legacyField, matchSettings, overlapsSetting, type SettingName } from './setting.ts';

function named(text: string): SettingName {
  const [document = '', path = ''] = text.split(' ');

  return { document, path };
}

test.each([
  ['machine.time', 'v1alpha1 machine.time', 'is has overlaps'],
  ['machine.time', 'v1alpha1 machine.time.servers[0]', 'has overlaps'],
  ['machine.time', 'v1alpha1 machine.timeout', ''],
  ['machine.time.servers', 'v1alpha1 machine.time.servers[2]', 'isEntry has overlaps'],
  ['machine.time.servers', 'v1alpha1 machine.time', 'overlaps'],
  ['machine.network.interfaces.vip', 'v1alpha1 machine.network.interfaces[1].vip', 'is has overlaps'],
  ['machine.registries.config.*.auth', 'v1alpha1 machine.registries.config.ghcr.io.auth.password', 'has overlaps'],
  ['LinkConfig', 'LinkConfig/eth0', 'is has overlaps'],
  ['LinkConfig', 'LinkAliasConfig/eth0', ''],
  ['LinkConfig.mtu', 'LinkConfig/eth0', 'overlaps'],
  ['EtcFileConfig/nfsmount.conf', 'EtcFileConfig/nfsmount.conf contents', 'has overlaps'],
  ['EtcFileConfig/nfsmount.conf', 'EtcFileConfig/hosts contents', ''],
])('the matcher of %s answers for %s: %s', (spelling, setting, answers) => {
  const matcher = matchSettings(spelling);

  const agreeing = (['is', 'isEntry', 'has', 'overlaps'] as const).filter((method) => matcher[method](named(setting)));

  expect(agreeing.join(' ')).toBe(answers);
});

test('different entries of a list overlap, and are not nested', () => {
  const first = legacyField('machine.files[0].content');
  const second = legacyField('machine.files[1]');

  expect(overlapsSetting(first, second)).toBe(true);
  expect(isNestedWith(first, second)).toBe(false);
  expect(isNestedWith(first, legacyField('machine.files[0]'))).toBe(true);
});

import { expect, test } from 'vitest';
import { settingDifferences } from '../../observe/machine-config/diff.ts';
import { accessTexts } from './access-settings.ts';

const config = (issuer: string): string =>
  `apiVersion: v1alpha1\nkind: KubeAuthenticationConfig\nconfiguration: { jwt: [${issuer}] }\n`;
const issuer = (url: string, more = ''): string => `{ issuer: { url: "${url}", audiences: [lab] }, ${more} }`;
const textsOf = (before: string, after: string) => settingDifferences(config(before), config(after)).map(accessTexts);

test('a replaced issuer is shown with the one that goes', () => {
  expect(textsOf(issuer('https://a.test'), issuer('https://b.test')).flat()).toEqual([
    'add OIDC issuer https://b.test; client lab',
    'remove OIDC issuer https://a.test; client lab',
  ]);
});

test('a field that the sentence has no words for follows it, and a secret stays hidden', () => {
  const more = 'claimValidationRules: [{ claim: hd, requiredValue: lab.test }], clientSecret: hunter2';

  expect(textsOf('', issuer('https://a.test', more)).flat()).toEqual([
    'add OIDC issuer https://a.test; client lab; claimValidationRules.0.claim: hd; claimValidationRules.0.requiredValue: lab.test; clientSecret: (secret)',
  ]);
});

test.each(['f(a, b)', 'claims.x ? a : b', 'a #b', '*', 'a]'])(
  'the expression %s gets no sentence that misreads it',
  (text) => {
    const [texts] = textsOf('', issuer('https://a.test', `claimMappings: { uid: { expression: "${text}" } }`));

    expect(texts?.join() ?? text).toContain(text);
  },
);

import { expect, test } from 'vitest';
import { keyNames } from './key-names.ts';

test.each([
  [{ age: 'age1a,\n age1b' }, { age: [{ recipient: 'age1a' }, { recipient: 'age1b' }] }],
  [{ key_groups: [{ merge: [{ age: ['age1a'] }] }], age: 'age1b' }, { age: [{ recipient: 'age1a' }] }],
  [{ pgp: '85d7 7543' }, { pgp: [{ fp: '85D77543' }], kms: [] }],
  [{ kms: 'arn:aws:kms:a+arn:aws:iam::b' }, { kms: [{ arn: 'arn:aws:kms:a', role: 'arn:aws:iam::b' }] }],
  [{ gcp_kms: 'projects/a' }, { gcp_kms: [{ resource_id: 'projects/a' }] }],
  [
    { azure_keyvault: 'https://v.example/keys/k/' },
    { azure_kv: [{ vault_url: 'https://v.example', name: 'k', version: '1' }] },
  ],
  [
    { hc_vault_transit_uri: 'https://v.example/v1/e/keys/k' },
    { hc_vault: [{ vault_address: 'https://v.example', engine_path: 'e', key_name: 'k' }] },
  ],
])('the rule %j has the keys of the file %j', (rule, block) => {
  expect(keyNames(rule)).toEqual(keyNames(block));
  expect(keyNames(rule)).not.toEqual([]);
});

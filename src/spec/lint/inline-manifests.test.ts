import { expect, test } from 'vitest';
import { lintWith, rules } from '../../../test/support/linted.ts';

test.each([
  ['data: { keep: "2"', ['error manifest-not-yaml']],
  ['data:\n  a: b\n c: d', ['error manifest-not-yaml']],
  ['data: { keep: "2" }\n---\n# nothing\n---\nkind: Namespace', []],
  ['data:\n  script: |\n    echo {{ .Values.a }} [', []],
])('an inline manifest that ends with %j gives %j', async (end, expected) => {
  const contents = JSON.stringify(`apiVersion: v1\nkind: ConfigMap\nmetadata: { name: a }\n${end}\n`);

  const findings = await lintWith(`patches:\n  - cluster: { inlineManifests: [{ name: a, contents: ${contents} }] }\n`);

  expect(rules(findings)).toEqual(expected);
});

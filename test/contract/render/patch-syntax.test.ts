/** A patch is valid if Talos' parser reads it, unless it would lose a password. */
import { expect, test } from 'vitest';
import { factsOf } from '../../../src/spec/patch-facts.ts';
import { asStandardYaml } from '../../../src/talos/yaml/standard-text.ts';
import { configOf } from '../../../src/render/configured.ts';
import { load, SOUND } from '../../support/cluster-file.ts';

async function withPatch(patch: string) {
  const file = `${SOUND.replace('v1.13.9', 'v1.14.7')}patches: ["@patch.yaml"]\n`;
  const { cluster, findings } = await load({ 'cluster.yaml': file, 'patch.yaml': patch });
  const node = cluster?.nodes[0];

  return {
    errors: findings.filter(({ severity }) => severity === 'error'),
    config: JSON.stringify(cluster && node && configOf(cluster, node)?.documents?.()),
  };
}

test.each([
  ['a list that closes at the start of a line', 'machine:\n  certSANs: [\n    a.lan,\n    b.lan\n]\n', 'b.lan'],
  ['a map without indentation', 'machine:\n  nodeLabels: {\nrack: r1,\nrow: r2\n}\n', '"row":"r2"'],
  ['a quoted string without indentation', 'machine:\n  nodeAnnotations:\n    note: "one\ntwo"\n', '"one two"'],
  ['a comment without a space', 'machine:\n  nodeAnnotations:\n    note: "one"# why\n', '"note":"one"'],
  [
    'an anchor of an earlier document',
    'machine:\n  sysctls:\n    vm.swappiness: &value "17"\n---\napiVersion: v1alpha1\nkind: KubeNodeConfig\nlabels:\n  rack: *value\n',
    '"rack":"17"',
  ],
  ['a placeholder in such a list', 'machine:\n  certSANs: [\n"${ichor.node}.lan"\n]\n', 'cp-1.lan'],
])('a patch with %s is read', async (_, patch, text) => {
  const { errors, config } = await withPatch(patch);

  expect(errors).toEqual([]);
  expect(config).toContain(text);
});

test.each([
  ['a key without a value', 'machine:\n  env: {\npassword:hunter2\n}\n'],
  ['a comment as a value', 'machine:\n  certSANs: [\n]\n  env:\n    password: #hunter2\n'],
  ['an anchor as a value', 'machine:\n  env:\n    a: "b"# why\n    password: &hunter2\n'],
  ['an unclosed list', 'machine:\n  certSANs: [\n    hunter2\n'],
  ['a repeated key', 'machine:\n  certSANs: [\n]\n  certSANs: [hunter2]\n'],
])('a patch with %s is refused, and not quoted', async (_, patch) => {
  const { errors } = await withPatch(patch);

  expect(errors.map(({ rule }) => rule)).toContain('patch-unreadable');
  expect(errors.map(({ message }) => message).join()).not.toContain('hunter2');
});

test('the values after a list without indentation keep their lines', () => {
  const text = asStandardYaml('machine:\n  certSANs: [\na.lan\n]\n  type: worker\n');
  const where = { file: 'patch.yaml', line: 1, column: 1 };

  const [document] = factsOf({ text, origin: { layer: { kind: 'cluster' }, where } }).documents;

  expect(document?.place(['machine', 'type'])?.line).toBe(5);
});

test.each([
  ['an alias', 'machine:\n  nodeLabels: &site\n    rack: r1\n  nodeAnnotations: *site\n', { rack: 'r1' }],
  [
    'a merge key',
    'machine:\n  nodeLabels: &site\n    rack: r1\n    row: a\n  nodeAnnotations:\n    row: b\n    <<: *site\n',
    { row: 'b', rack: 'r1' },
  ],
])('an older patch with %s is converted for Talos 1.14', async (_, patch, annotations) => {
  const { errors, config } = await withPatch(patch);

  expect(errors).toEqual([]);
  expect(JSON.parse(config)).toContainEqual(
    expect.objectContaining({ kind: 'KubeNodeConfig', annotations, labels: expect.objectContaining({ rack: 'r1' }) }),
  );
});

test('the last of a repeated key counts in a values file, as in Helm', async () => {
  const file = SOUND.replace('  vip:', '  cni: { cilium: { values: values.yaml } }\n  vip:');

  const { cluster, findings } = await load({
    'cluster.yaml': file,
    'values.yaml': 'operator:\n  replicas: 3\n  replicas: 2\n',
  });

  expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
  expect(cluster?.network.cni).toMatchObject({ install: { values: { operator: { replicas: 2 } } } });
});

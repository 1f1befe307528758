/** Edits that once passed without an effect and without a word. `every-key.test.ts` walks all keys; these are about files and pairs of keys. */
import { writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { recipesOf } from '../../../../src/addons/recipes.ts';
import { declaredBudget } from '../../../../src/images/disks/node-budget.ts';
import { schematicId, VANILLA_SCHEMATIC_ID } from '../../../../src/talos/schematic/schematic.ts';
import { CommandFolder } from '../../../support/cli-in-process.ts';
import { load, loadSound, SOUND, spoiled } from '../../../support/cluster-file.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import { rules } from '../../../support/linted.ts';

let folder: CommandFolder;
beforeEach(() => void (folder = new CommandFolder()));
afterEach(() => folder.remove());

async function checked(text: string, file = 'cluster.yaml'): Promise<readonly string[]> {
  writeFileSync(folder.path(file), text);
  const { stdout } = await folder.run(['check', '--output', 'json']);
  return rules(JSON.parse(stdout).findings);
}

describe('what is listed beside a pinned image', () => {
  const { id } = schematicId({ customization: { systemExtensions: { officialExtensions: ['siderolabs/amd-ucode'] } } });
  const stock = 'installer: ghcr.io/siderolabs/installer:v1.13.9';
  const factory = (of: string): string => `factory.talos.dev/metal-installer/${of}:v1.13.9`;
  const error = ['error image-pinned'];
  const warning = ['warning image-pinned'];

  it.each([
    [`image: { ${stock} }`, []],
    [`image: { ${stock}, extensions: [amd-ucode] }`, error],
    [`image: { ${stock} }\nhardware: [amd]`, warning],
    [`image: { ${stock}, kernelArgs: [quiet] }`, warning],
    [`image: { schematic: ${VANILLA_SCHEMATIC_ID}, extensions: [amd-ucode] }`, error],
    [`image: { installer: ${factory(id)}, extensions: [amd-ucode] }`, []],
    [`image: { installer: ${factory(id)}, extensions: [amd-ucode, intel-ucode] }`, warning],
    [`image: { schematic: ${id}, extensions: [intel-ucode] }`, warning],
    [`image: { schematic: ${id}, kernelArgs: [quiet] }`, warning],
    [`image: { extensions: [intel-ucode] }\npatches: [{ machine: { install: { image: "${factory(id)}" } } }]`, warning],
    ['image: { installer: registry.lan/own:v1.13.9, extensions: [intel-ucode] }', []],
    ['image: { installer: registry.lan/own:v1.13.9, kernelArgs: [quiet] }', warning],
  ])('%s', async (lines, expected) => {
    expect(await checked(`${SOUND}${lines}\n`)).toEqual(expected);
  });

  it('the plan names what the nodes lack, also of hardware and features', async () => {
    const one = SOUND.replaceAll(/^ {2}(cp-[23]|w-1).*\n/gm, '');
    const world = await operatorWorld(`${one}image: { extensions: [amd-ucode] }\n`);
    await world.apply();
    const gaps = async (lines: string) => {
      const { plan } = await (
        await operatorWorld(`${one}image: { schematic: ${id} }\n${lines}`, { inside: world })
      ).plan();
      return plan.findings.filter(({ rule }) => rule === 'image-content').map(({ message }) => message);
    };

    expect(await gaps('')).toEqual([]);
    expect(await gaps('features: { gvisor: true }\n')).toEqual([expect.stringContaining('does not get gvisor')]);
  }, 120_000);
});

it.each(['', '\n', '# later\n', '---\n'])('the patch file %j is a warning, once', async (text) => {
  const { findings } = await load({ 'cluster.yaml': `${SOUND}patches: ["@a.yaml"]\n`, 'a.yaml': text });

  expect(rules(findings)).toEqual(['warning empty-file']);
});

describe('values from files', () => {
  const FILES = { 'a.yaml': 'one: { x: on, z: 1, gone: null }\n', 'b.yaml': 'one: { z: 2 }\n' };

  it.each([
    (values: string) => spoiled(['network:', `network:\n  cni: { cilium: { values: ${values} } }`]),
    (values: string) =>
      spoiled(['network:', `network:\n  cni: { chart: { name: "oci://a.lan/b", values: ${values} } }`]),
    (values: string) => `${SOUND}gitops: { argocd: { values: ${values} } }\n`,
    (values: string) => `${SOUND}features: { longhorn: { install: { values: ${values} } } }\n`,
    (values: string) =>
      spoiled(['role: worker,', `role: worker, features: { longhorn: { install: { values: ${values} } } },`]),
  ])('are read as Helm reads them, and the last wins: %#', async (file) => {
    const valuesOf = async (values: string) =>
      recipesOf(await loadSound({ 'cluster.yaml': file(values), ...FILES })).map(({ source }) => source);

    expect(await valuesOf('b.yaml')).toMatchObject([{ values: { one: { z: 2 } } }]);
    expect(await valuesOf('[a.yaml, "@b.yaml", { two: 1 }]')).toMatchObject([
      { values: { one: { x: true, z: 2, gone: null }, two: 1 } },
    ]);
  });

  it.each([
    [undefined, 'error file-not-found'],
    ['', 'warning empty-file'],
    ['a: [\n', 'error yaml-syntax'],
    ['a: *b\n', 'error yaml-syntax'],
    ['- a\n', 'error invalid-value'],
    ['adminPassword: hunter22\n', 'warning secret-in-values'],
  ])('%j is a finding with a place', async (text, rule) => {
    const files = { 'cluster.yaml': `${SOUND}gitops: { argocd: { values: v.yaml } }\n` };
    const { findings } = await load(text === undefined ? files : { ...files, 'v.yaml': text });

    expect(rules(findings)).toEqual([rule]);
    expect(findings[0]?.where).toBeDefined();
    expect(JSON.stringify(findings)).not.toContain('hunter22');
  });
});

describe('a maximum that depends on the disk', () => {
  const volumes = (size: string): string =>
    `volumes: { EPHEMERAL: { maxSize: ${size} }, data: { disk: system, minSize: 20GiB } }\n`;

  it.each([
    ['v1.13.9', '60%', true],
    ['v1.13.9', '-100GiB', true],
    ['v1.13.9', '-25%', true],
    ['v1.12.11', '60%', true],
    ['v1.12.11', '-100GiB', false],
    ['v1.11.6', '60%', false],
    ['v1.13.9', '160%', false],
    ['v1.13.9', '-100', false],
  ])('Talos %s, %s', async (talos, size, isTaken) => {
    const found = await checked(spoiled(['v1.13.9', talos], ['v1.36.3', 'v1.34.1']) + volumes(size));

    expect(found.some((rule) => rule.startsWith('error'))).toBe(!isTaken);
  });

  it.each([
    ['60%', true],
    ['90%', false],
    ['-25%', true],
    ['-21GiB', true],
    ['-19GiB', false],
  ])('%s of a disk of 100 GiB leaves room for 20 GiB: %s', async (size, fits) => {
    const { nodes } = await loadSound(`${SOUND}proxmox: { disk: 100GiB }\n${volumes(size)}`);

    expect(nodes.map((node) => declaredBudget(node)?.fits)).toEqual(nodes.map(() => fits));
  });
});

it('cluster.yml is the cluster file where there is no cluster.yaml, and init writes none beside it', async () => {
  expect(await checked(`${SOUND}nmae: x\n`, 'cluster.yml')).toEqual(['error unknown-key']);
  expect((await folder.run(['init'])).stderr).toContain('cluster.yml already exists');
  expect(await checked(SOUND)).toEqual(['warning second-cluster-file']);
});

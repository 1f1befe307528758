/** An import changes nothing that runs: for the cluster that the old tool has made, the plan of the imported file is empty. */
import { beforeAll, describe, expect, it } from 'vitest';
import type { Plan } from '../../src/lifecycle/core/plan/plan.ts';
import { renderAsTalhelper } from '../../src/spec/import/talhelper/made.ts';
import { encodeDocumentsFor } from '../../src/talos/documents-text.ts';
import { VANILLA_SCHEMATIC_ID } from '../../src/talos/schematic/schematic.ts';
import { operatorWorld, type OperatorWorld } from '../support/example-world.ts';
import { bundle, importProject } from '../support/talhelper-import.ts';

/** What the plan says, short enough to be read in a failure. */
function said({ steps, differences }: Plan): unknown {
  return { steps: steps.map(({ id, reason }) => [id, reason]), differences };
}

const PINNED = 'factory.talos.dev/metal-installer/c9078f9419961640c712a8bf2bb9174933dfcf1da383fd8ea2b7dc21493f8bac';
const STORAGE = { talos: 'v1.13.9', extensions: ['iscsi-tools', 'util-linux-tools'], kernelArgs: [] };

describe('ichor import talhelper', () => {
  let text = '';
  let world: OperatorWorld;

  beforeAll(async () => {
    const { project, imported } = await importProject('pinned-installer');
    const configs = new Map(
      imported.nodes.map(({ name, source }) => [
        name,
        encodeDocumentsFor(renderAsTalhelper(project, source, bundle), project.talos),
      ]),
    );
    text = imported.text;
    world = await operatorWorld(text, { bundle, configs, contents: new Map([[`${PINNED}:v1.13.9`, STORAGE]]) });
    const run = await world.apply();
    expect(run.exit, run.message).toBe(0);
  }, 600_000);

  it('keeps an installer that a patch pins, with its extensions', async () => {
    const { plan } = await (await operatorWorld(text, { inside: world })).plan();

    expect(said(plan)).toEqual({ steps: [], differences: [] });
    expect(text).toContain(PINNED.split('/').at(-1));
    expect(text).not.toContain('/metal-installer/');
  });

  it('goes by the installer of a patch, and warns of extensions that it takes away', async () => {
    const plain = `factory.talos.dev/metal-installer/${VANILLA_SCHEMATIC_ID}:v1.13.9`;
    const patched = `${text}patches:\n  - machine: { install: { image: "${plain}" } }\n`;

    const { plan } = await (await operatorWorld(patched, { inside: world })).plan();

    expect(plan.steps.map(({ kind, args }) => [kind, args['installer']])).toEqual([
      ['probe-pods', undefined],
      ['save-etcd', undefined],
      ['upgrade', plain],
      ['probe-pods', undefined],
      ['upgrade', plain],
      ['probe-pods', undefined],
    ]);

    const lost = plan.findings.filter(({ rule }) => rule === 'extensions-removed');
    expect(lost.map(({ node, severity }) => [node, severity])).toEqual([
      ['cp-1', 'warning'],
      ['gpu-1', 'warning'],
    ]);
    expect(lost[0]?.message).toContain('iscsi-tools, util-linux-tools');
  });
});

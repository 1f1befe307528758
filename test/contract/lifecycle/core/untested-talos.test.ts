/** On a Talos minor that no real cluster has run with Ichor, nothing erases etcd's last copy unasked. */
import { describe, expect, test } from 'vitest';
import { NEWEST_TESTED_MINOR } from '../../../../src/catalog/releases.ts';
import { parseVersion } from '../../../../src/catalog/version.ts';
import { recommendedRelease } from '../../../../src/catalog/versions.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import { createMemoryDatabaseFile } from '../../../support/memory-store.ts';

const TESTED = recommendedRelease(NEWEST_TESTED_MINOR);
const UNTESTED = `v1.${parseVersion(TESTED).minor + 1}.0`;
const CONSENT = 'skip:untested-talos';
const OTHER_CONSENTS = ['overwrite:etcd', 'erase:cp-1', 'destroy:home/system-disks', 'skip:way-back/cp-1'];
const { signal } = new AbortController();

function fileFor(talos: string): string {
  return fileOf({ controlPlanes: 1, talos: TESTED }).replace(TESTED, talos);
}

async function backedUp(talos: string) {
  const world = await operatorWorld(fileFor(talos));
  expect((await world.apply()).exit).toBe(0);

  const snapshot = createMemoryDatabaseFile('saved.db');
  await world.ask('cp-1', (session) => snapshot.save(session.etcdSnapshot({})));

  return { world, snapshot };
}

describe.each(['restore', 'rebuildAll'] as const)('%s', (name) => {
  async function run(running: string, inFile: string, confirmed = OTHER_CONSENTS) {
    const { world, snapshot } = await backedUp(running);
    const before = world.changes();
    const edited = await operatorWorld(fileFor(inFile), { inside: world, confirmed });
    const operation = name === 'restore' ? operations.restore({ snapshot }) : operations.rebuildAll();
    const result = await edited.using((opened) => opened.run(operation, {}, signal));

    return { ...result, changes: world.changes().filter((change) => !before.includes(change)) };
  }

  test.each([
    ['the nodes and the file', UNTESTED, UNTESTED],
    ['only the nodes', UNTESTED, TESTED],
    ['only the file', TESTED, UNTESTED],
  ])('is refused before any change if %s have an untested minor', async (_, running, inFile) => {
    const { exit, message, changes } = await run(running, inFile);

    expect({ exit, changes }).toEqual({ exit: 4, changes: [] });
    expect(message).toContain('has not been tested with Talos');
  });

  test('runs with the consent', async () => {
    expect(await run(UNTESTED, UNTESTED, [...OTHER_CONSENTS, CONSENT])).toMatchObject({ exit: 0 });
  });

  test('needs no consent on a tested minor', async () => {
    expect(await run(TESTED, TESTED)).toMatchObject({ exit: 0 });
  });
});

test('a rebuild of the only control plane by name erases nothing either', async () => {
  const { world } = await backedUp(UNTESTED);
  const before = world.changes();
  const confirmed = [...OTHER_CONSENTS, 'erase:cp-1/etcd'];
  const edited = await operatorWorld(fileFor(UNTESTED), { inside: world, confirmed });

  const { exit } = await edited.using((opened) => opened.run(operations.rebuild({ node: 'cp-1' }), {}, signal));

  expect(exit).toBe(4);
  expect(world.changes()).toEqual(before);
});

test('a restore onto blank machines needs no consent', async () => {
  const { world, snapshot } = await backedUp(UNTESTED);
  const blank = await operatorWorld(fileFor(UNTESTED), { bundle: world.bundle });
  await blank.clock.advance(5 * 60_000);

  const result = await blank.using((opened) => opened.run(operations.restore({ snapshot }), {}, signal));

  expect(result).toMatchObject({ exit: 0 });
});

test('the plan of an upgrade to an untested minor warns of it, and later plans do not', async () => {
  const { world } = await backedUp(TESTED);
  const upgraded = await operatorWorld(fileFor(UNTESTED), { inside: world, confirmed: ['reboot:cp-1'] });
  const warnings = async () => (await upgraded.plan()).plan.findings.filter(({ rule }) => rule === 'talos-untested');

  expect(await warnings()).toMatchObject([{ severity: 'warning', message: expect.stringContaining(CONSENT) }]);
  expect(await upgraded.apply()).toMatchObject({ exit: 0 });
  expect(await warnings()).toEqual([]);
});

/** What a run does when a shared store lets it down. */
import { afterAll, expect, test } from 'vitest';
import type { Environment } from '../../../src/app/environment/environment.ts';
import { IchorError } from '../../../src/base/errors.ts';
import type { Store } from '../../../src/store/port.ts';
import { simulatedFleet } from '../../support/simulated-fleet.ts';

const fleet = await simulatedFleet({ home: 1, office: 1, lab: 3 });
afterAll(() => fleet.close());
const CHANGE = 'patches:\n  - machine: { sysctls: { vm.swappiness: "10" } }\n';
const AWAY = new IchorError('unreachable', 'the store cannot be used');

async function ichor(words: string, around: (environment: Environment) => Environment = (same) => same) {
  const lines: string[] = [];
  const exit = await fleet.start(words, { around, onLine: (line) => lines.push(line) }).ended();
  return { exit, said: lines.join(' ').replaceAll(/\s+/g, ' ') };
}

const withStore = (change: (store: Store) => Partial<Store>) => (environment: Environment) => ({
  ...environment,
  store: { ...environment.store, isShared: true, ...change(environment.store) },
});

test('a run whose lock is lost changes no further node and says why, and the next one finishes', async () => {
  fleet.write('clusters/lab.yaml', fleet.texts['lab'] + CHANGE);
  const simulation = fleet.simulation('lab');
  const changed = () => simulation.views().filter(({ run }) => run?.stored?.includes('vm.swappiness')).length;
  const lost = new AbortController();
  simulation.onChange(() => changed() > 0 && lost.abort(new IchorError('interrupted', 'the lock of lab is lost')));
  const locks: Store['locks'] = {
    acquire: async () => ({ kind: 'held', lock: { lost: lost.signal, release: async () => {} } }),
  };

  const stopped = await ichor(
    'apply clusters/lab.yaml --yes',
    withStore(() => ({ locks })),
  );

  expect(stopped).toMatchObject({ exit: 130, said: expect.stringContaining('lock of lab is lost') });
  expect(changed()).toBe(1);
  expect(await ichor('apply clusters/lab.yaml --yes')).toMatchObject({ exit: 0 });
  expect(changed()).toBe(3);
});

test('the journal of a run goes on after the store was away, and `status` does without it', async () => {
  fleet.write('clusters/home.yaml', fleet.texts['home'] + CHANGE);
  const kinds: string[] = [];
  const away = withStore(({ journal }) => ({
    journal: {
      ...journal,
      append: async (_, { kind }) => (kinds.push(kind) === 1 ? Promise.reject(AWAY) : undefined),
      read: () => Promise.reject(AWAY),
    },
  }));

  expect(await ichor('apply clusters/home.yaml --yes', away)).toMatchObject({ exit: 0 });
  expect(await ichor('status clusters/home.yaml', away)).toMatchObject({
    exit: 0,
    said: expect.stringContaining('network boots are not shown'),
  });
  expect(kinds.at(-1)).toBe('run-finished');
});

test('a pod without a bucket or volume upgrades no control plane', async () => {
  fleet.write('clusters/office.yaml', (fleet.texts['office'] ?? '').replace('talos: v1.14.1', 'talos: v1.14.2'));
  const [before] = fleet.simulation('office').inspect();

  const { exit, said } = await ichor('apply clusters/office.yaml --yes --confirm reboot:node-0', (around) => ({
    ...around,
    isStateLostWithPod: true,
  }));

  expect(said).toContain('would be lost with this pod');
  expect(exit).not.toBe(0);
  expect(fleet.simulation('office').inspect()).toMatchObject([{ talos: before?.talos, boots: before?.boots }]);
});

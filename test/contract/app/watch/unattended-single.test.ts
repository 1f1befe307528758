/** `ichor watch --apply` upgrades the only control plane, and dies with it. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Environment } from '../../../../src/app/environment/environment.ts';
import { apiServerAt } from '../../../../src/sim/transports/reach.ts';
import { watchedFleet } from '../../../support/watched-fleet.ts';

const MINUTE = 60_000;
const ALLOWED = 'upgradeOnlyControlPlane: unattended';

async function singleNode() {
  const fleet = await watchedFleet({ home: 1 });
  const simulation = fleet.simulation('home');
  const isUp = (): boolean => apiServerAt(simulation, '10.20.0.10', 6443) !== undefined;

  /** The store lies in the cluster, so a dying watcher can note nothing. */
  const around = (environment: Environment): Environment => {
    const { records } = environment.store;
    const update: typeof records.update = (...call) =>
      isUp() ? records.update(...call) : Promise.reject(new Error('the API is down'));
    return { ...environment, store: { ...environment.store, records: { ...records, update } } };
  };

  return {
    ...fleet,
    simulation,
    upgrades: (): number => simulation.faults.calls.get('node-0 Upgrade') ?? 0,
    /** Raises both versions. The window opens so many minutes from now. */
    commit(limit: string, minutes: number): void {
      const time = (later: number): string => new Date(fleet.clock.now() + later * MINUTE).toISOString().slice(11, 16);
      const text = fleet.texts['home']?.replace('v1.14.1', 'v1.14.2').replace('v1.37.0', 'v1.37.1');
      const windows = `[{ hours: "${time(minutes)}-${time(minutes + 240)}", timezone: UTC }]`;
      fleet.write('clusters/home.yaml', `${text}limits: { windows: ${windows}, ${limit} }\n`);
    },
    /** Runs a new watcher until it reports one of these states, and resolves with that line. */
    async watchUntil(states: string, env = {}): Promise<string> {
      const watch = await fleet.watch('--apply', { around, env });
      const report = () => watch.lines.find((line) => new RegExp(`"apply-(${states}|failed|held)"`).test(line));
      await fleet.clock.until(() => report() !== undefined);
      await watch.stop();
      return report() ?? '';
    },
    async dieWithNode(): Promise<void> {
      const watch = await fleet.watch('--apply', { around });
      await fleet.clock.until(() => !isUp() || /apply-(failed|held)/.test(watch.lines.at(-1) ?? ''));
      expect(isUp(), watch.lines.at(-1)).toBe(false);
      await watch.stop();
      await fleet.clock.until(isUp);
    },
  };
}

test('the upgrade needs the key, the window and a backup elsewhere, and the next watcher finishes it', async () => {
  const node = await singleNode();
  node.commit('', -10);
  expect(await node.watchUntil('held')).toContain('--confirm reboot:node-0');

  node.commit(ALLOWED, 300);
  expect(await node.watchUntil('waiting')).toContain('waits for a maintenance window');
  node.commit(ALLOWED, -60);
  expect(await node.watchUntil('applied', { KUBERNETES_SERVICE_HOST: '10.96.0.1' })).toContain(
    'needs a backup elsewhere',
  );
  expect(await node.start('apply --file clusters/home.yaml --yes').ended()).toBe(4);
  expect(node.upgrades()).toBe(0);

  node.commit(ALLOWED, -10);
  await node.dieWithNode();
  expect(readdirSync(join(node.folder, 'state/here/snapshots/home'))).toHaveLength(1);

  expect(await node.watchUntil('applied')).toContain('healthy and matches the cluster file');
  expect(node.upgrades()).toBe(1);
  const lines: string[] = [];
  expect(
    await node.start('plan --file clusters/home.yaml --verbose', { onLine: (line) => lines.push(line) }).ended(),
  ).toBe(0);
  expect(lines.join()).not.toContain('install settings');
}, 600_000);

test('the next watcher reports a failed boot, and does not upgrade again', async () => {
  const node = await singleNode();
  node.simulation.fault('node-0', { kind: 'boot-fails', talos: 'v1.14.2', message: 'no such disk' });
  node.commit(ALLOWED, -10);
  await node.dieWithNode();

  expect(await node.watchUntil('failed')).toContain('came back with its old image of v1.14.1');
  expect(node.upgrades()).toBe(1);
}, 600_000);

/** `accept` for warnings that only the machines show. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { machinesFor } from '../../../../src/sim/from-cluster.ts';
import { createSimulation } from '../../../../src/sim/simulation.ts';
import { CommandFolder } from '../../../support/cli-in-process.ts';
import { loadSound, SOUND } from '../../../support/cluster-file.ts';
import { createBusyClock, runOnSimulation } from '../../../talos/lab/simulated-command.ts';

const folder = new CommandFolder();
const clock = createBusyClock();
const simulation = createSimulation({ clock, seed: 'accept', machines: machinesFor(await loadSound(SOUND)) });

/** The machine of w-1 has no such link. */
const WITH_LINK = SOUND.replace('w-1: { ', 'w-1: { links: [{ name: enp9s0, dhcp: true }], ');
const ACCEPT = 'accept: [{ rule: link-missing, nodes: [w-1], reason: the card comes next week }]\n';

async function output(text: string, ...words: string[]): Promise<string> {
  writeFileSync(folder.path('cluster.yaml'), text);
  const lines: string[] = [];
  await runOnSimulation(words, { simulation, folder: folder.path(), onLine: (line) => void lines.push(line) }).ended;
  return lines.join('\n');
}

beforeAll(async () => {
  for (const name of simulation.names) simulation.power(name, 'on');
  await new Promise<void>((resolve) => clock.setTimer(180_000, resolve));
});
afterAll(() => {
  clock.close();
  folder.remove();
});

it('`ichor plan` prints a warning about a machine until the file accepts it', async () => {
  expect(await output(WITH_LINK, 'plan')).toContain('[link-missing]');
  expect(await output(WITH_LINK + ACCEPT, 'plan')).not.toContain('link-missing');
});

it('`ichor check --live` counts it while it applies, and reports the entry when it is gone', async () => {
  expect(await output(WITH_LINK + ACCEPT, 'check', '--live')).toMatch(/^(?![^]*\[link-missing\])[^]*\(1 accepted\)$/);
  expect(await output(SOUND + ACCEPT, 'check', '--live')).toContain('not reported for w-1 [accept-unused]');
});

it('`ichor check --live` does not call the entry unused while its node is off', async () => {
  simulation.power('w-1', 'off');

  const text = await output(WITH_LINK + ACCEPT, 'check', '--live');

  expect(text).toContain('[node-unreachable]');
  expect(text).not.toContain('accept-unused');
});

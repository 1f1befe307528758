/** With a talosconfig alone, the doctor names the same first cause as with a cluster file. */
import { expect, test } from 'vitest';
import { SIMULATED_FAULTS } from '../../support/cure-faults.ts';
import { cureLab } from '../../support/cure-lab.ts';
import { askWithoutFile, writeTalosconfig } from '../../talos/lab/without-file.ts';

/** What is said instead of a cause that only a file reveals. */
const ONLY_WITH_FILE: Readonly<Record<string, string>> = {
  // The file has the machine's BMC.
  'the machine fault dead': 'node-down',
  // The wiped machine has a new address from DHCP, and only the file has its MAC.
  'the machine fault boot-entry': 'node-down',
  'in-maintenance': 'node-down',
};

/** These silence a node, so another control plane must answer. */
const SILENCING = new Set(['powered-off', 'node-down', 'talos-api-unusable', 'in-maintenance']);

test.each(SIMULATED_FAULTS)('%s has the same first cause without a file', async (name, row) => {
  const world = await cureLab(SILENCING.has(row.cause ?? '') ? 3 : (row.planes ?? 1), row.file);
  const { lab } = world;
  await writeTalosconfig(lab);
  await row.make(world);
  await lab.wait(6 * 60_000);
  lab.removeFiles('cluster.yaml', 'secrets.yaml');

  const causes = await askWithoutFile(lab);

  const [first] = causes;
  expect(first?.rule, first?.summary).toBe(ONLY_WITH_FILE[name] ?? row.cause);
  expect(JSON.stringify(causes)).not.toMatch(/cluster\.yaml|the cluster:\d|differs? from the|drift|--prune/);
});

/** With read-only credentials, the doctor names the same first cause as an admin, or else reports that rule as not checked. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { inProcessPorts } from '../../../src/app/environment/in-process-ports.ts';
import { resultsOf } from '../../../src/health/judge.ts';
import { idsNotPermitted } from '../../../src/health/overall.ts';
import { readKubeconfigAccess } from '../../../src/kubernetes/kubeconfig-access.ts';
import { SIMULATED_FAULTS } from '../../support/cure-faults.ts';
import { cureLab } from '../../support/cure-lab.ts';
import { grantReaderRole, READER_GROUP } from '../../support/reader-access.ts';
import { faultsIn } from '../../talos/lab/advice.ts';
import { askWithoutFile, writeTalosconfig } from '../../talos/lab/without-file.ts';

/** These silence a node, so another control plane must answer. */
const SILENCING = new Set(['powered-off', 'node-down', 'talos-api-unusable', 'in-maintenance']);

test.each(SIMULATED_FAULTS)('%s has the same first cause for a reader', async (_, row) => {
  const world = await cureLab(SILENCING.has(row.cause ?? '') ? 3 : (row.planes ?? 1), row.file);
  const { lab, simulation } = world;
  await writeTalosconfig(lab);
  await lab.ichor('talosconfig --role os:reader --to reader');
  await lab.ichor(`kubeconfig --group ${READER_GROUP} --to reader.kubeconfig`);
  await lab.ichor('kubeconfig --to admin.kubeconfig');
  const read = (path: string): string => readFileSync(path, 'utf8');
  const admin = readKubeconfigAccess({
    path: join(lab.folder, 'admin.kubeconfig'),
    read,
    refuse: (why) => expect.fail(why),
  });
  await grantReaderRole(inProcessPorts(simulation).kubernetes.connect(admin.target, admin.credentials).objects);
  await row.make(world);
  await lab.wait(6 * 60_000);

  const [ofAdmin] = await askWithoutFile(lab);
  const { text } = await lab.start('doctor --talosconfig reader --kubeconfig reader.kubeconfig --report reader.json')
    .ended;

  const [ofReader] = faultsIn(lab.readFile('reader.json'));
  const evidence = JSON.parse(lab.readFile('reader.json'));
  const mayMiss = idsNotPermitted(resultsOf({ evidence, causes: [] })).includes(ofAdmin?.rule ?? '');
  expect(mayMiss ? [ofAdmin?.rule, undefined] : [ofAdmin?.rule], text).toContain(ofReader?.rule);
  expect(text).not.toContain('not permitted');
});

import { expect, test } from 'vitest';
import { silentContext } from '../../../test/support/cli-in-process.ts';
import { cluster, evidenceWith } from '../../../test/support/doctor-evidence.ts';
import { stdoutColours } from '../output.ts';
import { renderDiagnosis } from './diagnosis.ts';

test('the doctor names an upgrade controller although nothing is wrong', () => {
  const owner = { controller: 'tuppr', object: 'TalosUpgrade all', product: 'Talos', version: 'v1.13.9' };
  const evidence = evidenceWith(cluster({ versionOwners: [owner] }));

  const text = renderDiagnosis(evidence, [], stdoutColours(silentContext('/').context));

  expect(text).toMatch(/no problem found.*\n +tuppr sets Talos to v1\.13\.9 \(TalosUpgrade all\)/);
});

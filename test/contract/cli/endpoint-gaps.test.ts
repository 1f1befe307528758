/** Every plan that restarts the only API server says so. */
import { expect, test } from 'vitest';
import { simulatedLab } from '../../support/simulated-lab.ts';
import { runOnSimulation } from '../../talos/lab/simulated-command.ts';

test.each([
  ['plan', /Unavailable: the Kubernetes API, for 20 to 50 seconds while it restarts.* Pods keep running/i],
  [
    'rotate kubernetes-ca --dry-run',
    /Unavailable: the Kubernetes API, for 20 to 50 seconds at each of its 3 restarts(?!.*Pods keep running)/i,
  ],
  ['rotate talos-ca --dry-run', /^(?=.*rotate the Talos)(?!.*Unavailable:)/i],
])('ichor %s says %s', async (command, expected) => {
  const { lab, simulation, folder } = await simulatedLab();
  if (command === 'plan') lab.edit((file) => file.patches.push({ cluster: { apiServer: { extraArgs: { v: '2' } } } }));

  const lines: string[] = [];
  await runOnSimulation(command.split(' '), { simulation, folder, onLine: (line) => void lines.push(line) }).ended;

  expect(lines.join(' ').replaceAll(/\s+/g, ' ')).toMatch(expected);
});

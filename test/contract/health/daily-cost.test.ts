/** What `status`, `plan` and `doctor` cost on a healthy cluster of four nodes, in calls and processes. */
import { expect, test } from 'vitest';
import { meteredShell } from '../../support/metered-shell.ts';
import { THREE_PLANES } from '../../support/three-planes.ts';

test('status repeats no read', async () => {
  const status = await (await meteredShell(THREE_PLANES)).meter('status');

  for (const type of ['MachineStatuses', 'LinkStatuses', 'HostnameStatuses', 'KubeletSpecs', 'Versions'])
    expect
      .soft(
        status.talos.filter((call) => call.includes(` ${type}.`)),
        type,
      )
      .toHaveLength(4);

  const reads = status.kubernetes.filter((call) => call.includes(' GET ') && !call.includes('/readyz'));
  expect(reads).toEqual([...new Set(reads)]);
  expect(reads.filter((call) => call.includes(' /apis '))).toHaveLength(1);
  expect(reads.filter((call) => /fluxcd|argoproj|cert-manager/.test(call))).toEqual([]);
});

const BOUNDS = {
  status: { talos: 202, kubernetes: 42, git: 1 },
  plan: { talos: 162, kubernetes: 25, git: 14 },
  doctor: { talos: 335, kubernetes: 94, git: 1 },
};

test('calls and processes stay within their bounds, and only a plan compares commits', async () => {
  const shell = await meteredShell(THREE_PLANES);

  for (const [command, bounds] of Object.entries(BOUNDS)) {
    const cost = await shell.meter(command);
    expect(cost.code, cost.text).toBe(0);
    for (const kind of ['talos', 'kubernetes', 'git'] as const)
      expect.soft(cost[kind].length, `${command}: ${kind}`).toBeLessThanOrEqual(bounds[kind]);
  }

  await shell.edit('[1.1.1.1]', '[9.9.9.9]');
  expect((await shell.meter('plan')).git.length).toBeGreaterThan(BOUNDS.status.git);
  for (const command of ['status', 'doctor'] as const)
    expect((await shell.meter(command)).git.length, command).toBeLessThanOrEqual(BOUNDS[command].git);
});

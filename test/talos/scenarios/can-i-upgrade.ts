/** `ichor outdated` for somebody who has brought a cluster up with talosctl, and has only its talosconfig. `vm-budget` adds a drain. */
import { expect } from 'vitest';
import { median } from '../../../bench/measure.ts';
import type { ReadinessRow } from '../../../src/cli/terminal/outdated.ts';
import { expectHealthy, jsonOf } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { TALOSCONFIG } from '../lab/without-file.ts';
import { talosctl } from './doctor.ts';
import { bringUpWithTalosctl } from './talosconfig-only.ts';

const OUTDATED = `outdated --talosconfig ${TALOSCONFIG}`;
/** Kubernetes 1.35 no longer has this argument. */
const REMOVED = 'pod-infra-container-image';
const ROUNDS = 5;

export const canIUpgrade: Scenario = {
  name: 'can-i-upgrade',
  title: 'with a talosconfig alone, `outdated` names an argument that the next Kubernetes lacks',
  on: { isBlank: true, controlPlanes: 3, workers: 0, talos: '1.14.1' },
  isRealOnly: true,
  makesFaults: true,
  async run(lab) {
    await bringUpWithTalosctl(lab);
    await lab.start(OUTDATED).ended;
    await addRemovedArgument(lab);

    await lab.start(OUTDATED).ended;
    const upgrades: readonly ReadinessRow[] = jsonOf(await lab.start(`${OUTDATED} --output json`).ended).upgrades;
    const blockersOf = (name: string, kind: string): string =>
      JSON.stringify(upgrades.find((one) => one.name === name && one.kind === kind)?.blockers);
    expect.soft(blockersOf('kubernetes', 'minor')).toContain(REMOVED);
    expect.soft(blockersOf('kubernetes', 'patch')).toBe('[]');
    expect.soft(blockersOf('talos', 'patch')).toContain('container-upgrade');

    await compareWithDoctor(lab);

    await lab.ichor('apply --yes --prune');
  },
};

async function addRemovedArgument(lab: Lab): Promise<void> {
  const argument = { apiVersion: 'v1alpha1', kind: 'KubeletConfig', extraArgs: { [REMOVED]: 'registry.k8s.io/pause' } };
  await talosctl(lab, 'cp-3', 'patch', 'machineconfig', `--patch=${JSON.stringify(argument)}`);

  await lab.eventually(() => expectHealthy(lab));
}

/** The two commands take turns, so that both meet the same load. */
async function compareWithDoctor(lab: Lab): Promise<void> {
  const time = async (command: string): Promise<number> => {
    const start = performance.now();
    await lab.start(command).ended;
    return performance.now() - start;
  };
  const outdated: number[] = [];
  const doctor: number[] = [];

  for (let round = 0; round < ROUNDS; round += 1) {
    outdated.push(await time(OUTDATED));
    doctor.push(await time(`doctor --talosconfig ${TALOSCONFIG}`));
  }

  const ratio = median(outdated) / median(doctor);
  lab.log(
    `RESULT: outdated takes ${ratio.toFixed(2)} times as long (${median(outdated).toFixed(0)} ms) as the doctor (${median(doctor).toFixed(0)} ms)`,
  );
}

/** A failed pod test takes no upgrade back, so an edit beside a new Kubernetes must be tested before the upgrade begins. */
import { expect } from 'vitest';
import { minorOf } from '../../../src/catalog/version.ts';
import { BREAKING_EDITS } from '../../support/breaking-edits.ts';
import { KUBERNETES_VERSIONS } from '../cluster/versions.ts';
import { configOf, expectHealthy } from '../lab/facts.ts';
import type { Scenario } from '../lab/scenario.ts';
import { containerd } from './config-edits.ts';

const { older, newer } = KUBERNETES_VERSIONS;

/** A new minor would take the kubelet's setting along, and its plan says that this cannot be reverted. */
const { patch, mark } =
  minorOf(older) === minorOf(newer)
    ? BREAKING_EDITS.dnsAddress
    : containerd('nvidia', '"io.containerd.cri.v1.runtime".containerd', 'default_runtime_name = "nvidia"');

export const revertBeforeUpgrade: Scenario = {
  name: 'revert-before-upgrade',
  title: 'a breaking edit beside a new Kubernetes is taken back before the upgrade, which follows a sound one',
  on: { controlPlanes: 1, workers: 0, kubernetes: older },
  isRealOnly: true,
  makesFaults: true,
  minutes: 40,
  async run(lab) {
    const base = lab.file;
    const upgraded = { ...base, kubernetes: `v${newer}` };
    lab.edit((file) => file.patches.push(patch), upgraded);
    lab.application.allow('outage');

    const { text } = await lab.ichor('apply --yes', 3);

    expect(text).toMatch(/The change was reverted on [^]*No node has the change/);
    expect(await configOf(lab, 'cp-1')).not.toContain(mark);
    expect(await lab.witness.get('/version')).toMatchObject({ gitVersion: `v${older}` });

    lab.write(base);
    await lab.eventually(() => expectHealthy(lab));

    lab.edit((file) => file.patches.push({ machine: { kubelet: { extraConfig: { maxPods: 99 } } } }), upgraded);

    await lab.ichor('apply --yes');

    expect(await configOf(lab, 'cp-1')).toContain('maxPods: 99');
    expect(await lab.witness.get('/version')).toMatchObject({ gitVersion: `v${newer}` });

    lab.write(upgraded);
    await lab.ichor('apply --yes');
  },
};

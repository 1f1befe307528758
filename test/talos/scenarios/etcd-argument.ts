/** A change of etcd's settings on three control planes. */
import { expect } from 'vitest';
import { isAtLeastMinor } from '../../../src/catalog/version.ts';
import { configMap, configMapPath, configOf } from '../lab/facts.ts';
import type { Scenario } from '../lab/scenario.ts';

export const etcdArgument: Scenario = {
  name: 'etcd-argument',
  title: 'an etcd argument reaches one member after another, and from Talos 1.15 on it needs no reboot',
  on: { controlPlanes: 3 },
  // The setting stays, since removing it would restart every member again.
  async run(lab) {
    const needsReboot = !isAtLeastMinor(lab.file.talos, '1.15');
    const consents = lab.controlPlanes.map((node) => `reboot:${node}`).join(',');
    const patch = { cluster: { etcd: { extraArgs: { 'quota-backend-bytes': '4294967296' } } } };
    await lab.witness.put(configMapPath('before-argument'), configMap('before-argument'));
    lab.edit(({ nodes }) => {
      for (const name of lab.controlPlanes) Object.assign(nodes[name] ?? {}, { patches: [structuredClone(patch)] });
    });

    const { events } = await lab.ichor(needsReboot ? `apply --yes --confirm ${consents}` : 'apply --yes');

    const kind = needsReboot ? 'reboot-for-config/' : 'change-config/';
    const turns = events.filter((event) => event.step?.startsWith(kind) && /^step-(started|done)$/.test(event.kind));
    expect(turns.map((event) => event.kind)).toEqual(lab.controlPlanes.flatMap(() => ['step-started', 'step-done']));

    for (const node of lab.controlPlanes) {
      expect(await configOf(lab, node), node).toContain('quota-backend-bytes');
      expect(await lab.witness.get(configMapPath('before-argument'), node)).toBeDefined();
    }
  },
};

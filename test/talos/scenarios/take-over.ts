/** The README's first try and the take-over, on a cluster whose keys and configs talosctl has made with its own defaults. */
import { expect } from 'vitest';
import { DEFAULT_TALOS } from '../cluster/versions.ts';
import { at, nodeObject } from '../lab/facts.ts';
import type { Scenario } from '../lab/scenario.ts';
import { TALOSCONFIG } from '../lab/without-file.ts';
import { bringUpWithTalosctl } from './talosconfig-only.ts';

const IMPORT = `import cluster --talosconfig ${TALOSCONFIG} --to imported.yaml --secrets-to imported.sops.yaml --own-key`;

export const takeOver: Scenario = {
  name: 'take-over',
  title: 'a cluster that talosctl has created is examined, imported with an empty plan, and changed',
  on: { isBlank: true, controlPlanes: 1, workers: 0 },
  isRealOnly: true,
  rearranges: true,
  async run(lab) {
    await lab.real.output('talosctl', 'gen', 'secrets', '--force', '--output-file=secrets.yaml');
    await lab.renewCredentials();
    await bringUpWithTalosctl(lab);

    const outdated = await lab.start(`outdated --talosconfig ${TALOSCONFIG}`).ended;
    expect.soft(outdated.text).toContain(`v${DEFAULT_TALOS}`);

    // talosctl's bootstrap does not wait for the pod network or CoreDNS.
    const doctor = `doctor --talosconfig ${TALOSCONFIG}`;
    await lab.eventually(async () => expect((await lab.ichor(doctor)).text).not.toMatch(/^[!✗] /m), 300_000);

    await lab.ichor(IMPORT);
    const imported = lab.readFile('imported.yaml');
    lab.log(imported);

    expect.soft((await lab.ichor('check -f imported.yaml')).text).not.toContain('newer-than-ichor');
    expect((await lab.ichor('plan -f imported.yaml')).text).toContain('Nothing to do');
    await lab.ichor('status -f imported.yaml');

    lab.writeFile('imported.yaml', `${imported}\nannotations: { example.org/owner: ichor }\n`);
    await lab.ichor('apply -f imported.yaml --yes');
    expect(at(await nodeObject(lab, 'cp-1'), 'metadata', 'annotations', 'example.org/owner')).toBe('ichor');

    // The closing checks use cluster.yaml, which lacks what talosctl adds without --talos-version.
    lab.writeFile('cluster.yaml', imported);
    await lab.ichor('apply --yes');
  },
};

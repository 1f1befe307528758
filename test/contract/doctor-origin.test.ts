/** The doctor's advice for a faulty setting, with real renderings and differences: by the file and by hand, in both forms of the config. */
import { expect, test } from 'vitest';
import { withFileSettings } from '../../src/app/diagnosis/file-settings.ts';
import { diagnose } from '../../src/health/diagnose.ts';
import { fileOf } from '../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld } from '../support/example-world.ts';

const PATCH = 'patches:\n  - machine: { kubelet: { extraArgs: { max-pods: many } } }\n';

async function causeOn(world: OperatorWorld) {
  await world.clock.advance(120_000);
  const { evidence } = await world.status();
  return diagnose(withFileSettings(evidence, world.cluster, world.bundle)).find(
    ({ rule }) => rule === 'kubelet-bad-setting',
  );
}

test.each(['v1.13.9', 'v1.14.1'])(
  'Talos %s: the same fault gets the line of the file, or the cure for a hand edit',
  async (talos) => {
    const sound = fileOf({ controlPlanes: 1, workers: 0 }).replace(/^talos: .*$/m, `talos: ${talos}`);
    const world = await operatorWorld(sound);
    await world.apply();
    const faulty = await operatorWorld(sound + PATCH, { inside: world });
    const config = faulty.rendered.get('cp-1')?.config ?? '';
    await world.ask('cp-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));

    const [byFile, byHand] = [await causeOn(faulty), await causeOn(world)];
    const cured = await (await operatorWorld(sound, { inside: world, prunes: true })).apply();

    expect(byFile?.remedy).toContain(`max-pods\` (cluster.yaml:${sound.split('\n').length + 1})`);
    expect(byHand?.remedy).toContain('removes it and nothing else');
    expect(byHand?.commands).toEqual([{ role: 'cure', argv: ['ichor', 'apply', '--prune'] }]);
    expect(cured.exit, cured.message).toBe(0);
  },
);

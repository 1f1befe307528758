/**
 * No edit of a running cluster passes in silence, also not when the machines accept it without effect. Each key has a cluster of its own, so by
 * default one key of each entry of the table is tried. `ICHOR_EVERY_KEY=1` tries all.
 */
import { expect, it } from 'vitest';
import { emptyPlanText } from '../../../../src/app/views/plan-outcomes.ts';
import { FEATURES } from '../../../../src/catalog/features/features.ts';
import { pendingDifferences } from '../../../../src/lifecycle/core/plan/plan.ts';
import { KEY_READ_BACKS, readBackOfKey } from '../../../../src/observe/key-read-backs.ts';
import { READ_BACKS } from '../../../../src/observe/read-back/compare.ts';
import { sampleOf } from '../../../../src/spec/node-features.ts';
import { keyFacts, optionFacts } from '../../../../src/spec/schema/key-facts.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { factsOf, featureOf, fileWith, KEYS, named, optionsOf, samplesOf } from '../../../support/key-files.ts';
import { RUNNING_SAMPLES, SAMPLE_FILES } from '../../../support/key-samples.ts';
import { parse } from 'yaml';
import { upgrade } from '../../../../src/lifecycle/talos-upgrade/steps/upgrade.ts';
import type { MachineDefinition } from '../../../../src/sim/definition.ts';

const NAMES = [...keyFacts(), ...optionFacts()].map(({ name }) => name);

it('every key has a read-back or a reason, and the table has nothing else', () => {
  const listed = KEY_READ_BACKS.flatMap(({ keys }) => keys.split(' '));
  const isKey = (key: string): boolean =>
    NAMES.some((name) => (key.endsWith('.*') ? name.startsWith(key.slice(0, -2)) : name === key));

  expect(NAMES.filter((name) => readBackOfKey(name) === undefined)).toEqual([]);
  expect(listed.filter((key) => !isKey(key))).toEqual([]);
  expect(KEY_READ_BACKS.flatMap(({ evidence }) => evidence)).toEqual(expect.arrayContaining(Object.keys(READ_BACKS)));
});

const ALL = [...KEYS, ...named(FEATURES.flatMap(optionsOf))].flatMap(([name, place]) => {
  const entry = readBackOfKey(factsOf(name)?.name ?? '');
  // The world is given its bundle; outdated-bundle.test.ts changes that.
  return entry === undefined || entry.evidence.length === 0 || name === 'secrets' ? [] : { name, place, entry };
});
const TRIED =
  process.env['ICHOR_EVERY_KEY'] === '1'
    ? ALL
    : ALL.filter((key) => key === ALL.find(({ entry }) => entry === key.entry));

const OPTIONS: WorldOptions = {
  askConsent: async () => true,
  secretOf: (secret) => `${sampleOf(secret)}${'name' in secret.reference ? secret.reference.name : ''}`,
};

/** A disk for each of the two samples of every selector. The first is the only NVMe, and the only large one. */
function withDataDisks(machine: MachineDefinition): MachineDefinition {
  const identity = (id: string, digit: string) => ({
    serial: id,
    wwid: id,
    model: id,
    busPath: id,
    modalias: id,
    uuid: `4c4c4544-0042-3510-8052-${digit.repeat(12)}`,
  });
  const system = machine.disks.slice(0, 1).map((disk) => ({ ...disk, sizeBytes: 3e11 }));

  return {
    ...machine,
    disks: [
      ...system,
      { name: 'nvme0n1', transport: 'nvme', sizeBytes: 1e12, ...identity('one', 'a') },
      { name: 'sdb', transport: 'sata', sizeBytes: 1e11, ...identity('two', 'b') },
    ],
  };
}

/** The plan's steps, differences and findings; nothing if it says that every node matches the file. */
async function objections(world: OperatorWorld): Promise<readonly string[]> {
  const { plan, observation } = await world.plan();
  const isPraise = emptyPlanText({ plan, observation, cluster: world.cluster }).includes('every node matches');
  return [...plan.steps, ...pendingDifferences(plan), ...(isPraise ? [] : plan.findings)].map((one) =>
    JSON.stringify(one),
  );
}

it.each(TRIED.map((key) => [key.name, key] as const))(
  'a change of %s is a step, a refusal or a stated difference',
  async (name, { place, entry }) => {
    const [, values, more] = RUNNING_SAMPLES.find(([pattern]) => pattern.test(name)) ?? [];
    const samples: readonly unknown[] = values ? parse(values) : samplesOf(place);
    const [first = '', second = ''] = samples.map((value) =>
      fileWith(place.path, value, JSON.stringify({ ...parse(featureOf(place)), ...parse(more ?? '{}') })),
    );
    const before = await operatorWorld(
      { text: first, files: SAMPLE_FILES },
      { ...OPTIONS, ...(/volumes.*\.disk/.test(name) && { machine: withDataDisks }) },
    );
    const up = await before.apply();

    // The sample manifests hold no CNI or feature that could become ready.
    if (!name.endsWith('manifests.0')) expect(up.exit, up.message).toBe(0);
    // Neither thin pool or file exists, so the same finding says before and after that the config is held back.
    const known = /firecracker\.(pool|config)$/.test(name) ? [] : await objections(before);
    const after = await operatorWorld(
      { text: second, files: SAMPLE_FILES },
      { ...OPTIONS, inside: before, confirmed: ['sync:manifests'] },
    );
    const news = async (): Promise<readonly string[]> =>
      (await objections(after)).filter((text) => !known.includes(text));

    expect(await news(), 'after the edit').not.toEqual([]);

    // The table says of these that their effect is not compared. A volume that fills its disk cannot grow.
    if (
      entry.evidence.join() === 'config' ||
      entry.evidence.includes('platform') ||
      /cni\.urls|\.grow$|links\.0\.(name|selector)/.test(name)
    )
      return;

    if (await applyWithoutEffect(after)) expect(await news(), 'after a run without effect').not.toEqual([]);
  },
);

/**
 * Nodes keep running their old config, an installer writes nothing, and Proxmox VE drops changes. False if a reboot, or a write to the Node
 * or to META, has put the change into effect after all.
 */
async function applyWithoutEffect(world: OperatorWorld): Promise<boolean> {
  const { simulation, cluster, proxmox } = world;
  const { steps } = (await world.plan()).plan;
  for (const { name } of cluster.nodes) simulation.fault(name, { kind: 'config-ignored' });
  for (const { node } of upgrade.among(steps))
    simulation.fault(node, { kind: 'install-fails', message: 'exit code 1' });

  if (proxmox !== undefined) {
    const { answer } = proxmox;
    proxmox.answer = async (request) =>
      request.method !== 'GET' && /\/(config|resize)$/.test(request.path)
        ? {
            status: 200,
            reason: 'OK',
            body: '{"data":null}',
          }
        : answer(request);
  }

  await world.apply();
  return !world.events.some(
    (event) =>
      event.kind === 'step-done' &&
      /^(reboot-for-config|move-node|rename-node|remake-volume|write-node|write-meta)/.test(event.step ?? ''),
  );
}

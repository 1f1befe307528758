import { expect, test } from 'vitest';
import { silentContext } from '../../../test/support/cli-in-process.ts';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { stepOf } from '../../../test/support/step-table.ts';
import { kindOf } from '../../lifecycle/core/step/step-kind.ts';
import type { Step } from '../../lifecycle/core/step/step.ts';
import { bindStep } from '../../lifecycle/subjects.ts';
import { createSimFactories } from '../../sim/factory/factories.ts';
import type { ImageWants } from '../../spec/model.ts';
import { wallClock } from '../../base/system.ts';
import { createStepPreparation, type FactoryAccess } from './image-factory.ts';

const factories = createSimFactories(wallClock);
const image: ImageWants = { extensions: ['zfs'], kernelArgs: [], secureboot: false, arch: 'amd64' };
const { signal } = new AbortController();

interface Asked {
  readonly wants?: Partial<ImageWants>;
  readonly access?: Partial<FactoryAccess>;
  readonly kind?: string;
}

/** Prepares the image for one step, and returns the stderr output. Rejects as the run would. */
async function prepare({ wants, access, kind = 'apply-config' }: Asked): Promise<string> {
  const { context, written } = silentContext('/');
  const cluster = smallCluster({ controlPlanes: 1, nodes: { 'cp-1': { image: { ...image, ...wants } } } });
  const ready = createStepPreparation(context, cluster, { fetch: factories.fetch, ...access });
  await ready([stepOf(kindOf(bindStep({ kind } as Step)), { fromTalos: 'v1.13.8', talos: 'v1.13.9' })], signal);
  return written.stderr;
}

test('the factory is contacted only for steps that make a machine pull its image', async () => {
  expect(await prepare({ kind: 'join-etcd' })).toBe('');
  expect(await prepare({ kind: 'upgrade' })).toContain('factory.talos.dev accepted the schematic for cp-1:');
});

test("without a terminal, publishing an address needs `--confirm` with the factory's host, and the address is not printed", async () => {
  const wants = { kernelArgs: ['ip=10.0.4.7::10.0.4.1:255.255.255.0'] };

  const refused = await prepare({ wants }).catch((reason: unknown) => reason);
  const told = await prepare({
    wants,
    access: { isRehearsal: true, fetch: createSimFactories(wallClock).fetch },
  });
  const published = await prepare({ wants, access: { confirmed: ['publish:factory.talos.dev'] } });

  expect(refused).toMatchObject({
    code: 'refused',
    message: expect.stringContaining('cp-1: the kernel argument ip (an address)'),
    hint: expect.stringContaining('add --confirm publish:factory.talos.dev'),
  });
  expect(String(refused)).not.toContain('10.0.4.7');
  expect(told).toContain('`ichor apply` will ask you first');
  expect(published).toContain('accepted the schematic for cp-1:');
});

test('if the factory is unreachable, the hint shows how to submit the schematic elsewhere and continue', async () => {
  const fetch = async (): Promise<Response> => Promise.reject(new TypeError('fetch failed'));

  await expect(prepare({ access: { fetch } })).rejects.toMatchObject({
    code: 'unreachable',
    hint: expect.stringMatching(
      /ichor image schematic --file cluster.yaml --node cp-1 > cp-1.yaml[^]*curl --data-binary @cp-1.yaml https:\/\/factory.talos.dev\/schematics[^]*--no-submit/,
    ),
  });
});

test('an older simulation without a factory is assumed to have every image', async () => {
  expect(await prepare({ access: { fetch: undefined } })).toContain('This simulation has no Image Factory');
});

import { expect, test } from 'vitest';
import { createSimFactories, type SimFactories } from '../../sim/factory/factories.ts';
import { wallClock } from '../../base/system.ts';
import type { ImageRequest } from '../image-request.ts';
import { planImage } from '../plan-image.ts';
import { PUBLIC_FACTORY } from '../urls.ts';
import { createFactoryClient } from './client.ts';
import { provideImages, type RequiredImage, type Publication } from './provide-images.ts';

const OWN = 'http://factory.home:8080';
const clock = wallClock;

function wish(node: string, request: Partial<ImageRequest> = {}): RequiredImage {
  const factory = request.factory ?? PUBLIC_FACTORY;
  const image = planImage({ talos: 'v1.13.9', platform: 'metal', arch: 'amd64', ...request, factory });
  return { node, factory, image, installs: true };
}

class Scene {
  readonly factories: SimFactories = createSimFactories(clock);
  readonly said: string[] = [];
  readonly asked: Publication[] = [];
  isSilent = false;
  mayPublish = true;

  async provide(...wanted: readonly RequiredImage[]): Promise<void> {
    const fetch = async (url: string, init?: RequestInit): Promise<Response> => {
      if (this.isSilent) throw new TypeError('fetch failed');
      return this.factories.fetch(url, init);
    };
    const parts = {
      open: (base: string) => createFactoryClient({ base, fetch, clock }),
      publish: async (publication: Publication) => {
        this.asked.push(publication);
        if (!this.mayPublish) throw new Error('kept');
      },
      report: (text: string) => void this.said.push(text),
      elsewhere: (nodes: readonly string[], factory: string) => `submit ${nodes.join()} to ${factory}`,
    };
    await provideImages(parts, wanted, new AbortController().signal);
  }

  posts(host = 'factory.talos.dev'): number {
    return this.factories.at(host).requests.filter((request) => request === 'POST /schematics').length;
  }
}

test('an installer with an extension cannot be pulled until its schematic is submitted, which happens once', async () => {
  const scene = new Scene();
  const nodes = ['w-1', 'w-2'].map((node) => wish(node, { extensions: ['iscsi-tools'] }));
  const installer = nodes[0]?.image.urls.installer ?? '';
  const before = scene.factories.pull(installer);

  await scene.provide(...nodes);
  await scene.provide(...nodes);

  expect(before).toEqual({ kind: 'missing', why: `${installer}: not found` });
  expect(scene.factories.pull(installer)).toMatchObject({ kind: 'there', content: { extensions: ['iscsi-tools'] } });
  expect([scene.posts(), scene.asked]).toEqual([1, []]);
});

test('the empty schematic is submitted to a new self-hosted factory, but not to the public factory', async () => {
  const scene = new Scene();

  await scene.provide(wish('w-1'), wish('w-2', { factory: OWN }));

  expect([scene.posts(), scene.posts('factory.home:8080')]).toEqual([0, 1]);
});

test('no schematic is submitted for a custom installer, unless the node also needs boot media', async () => {
  const scene = new Scene();
  const named = wish('w-1', { extensions: ['iscsi-tools'], installer: 'registry.home/talos/installer:v1.13.9' });

  await scene.provide(named);
  const before = scene.posts();
  await scene.provide({ ...named, installs: false });

  expect([before, scene.posts()]).toEqual([0, 1]);
});

test('sending addresses to the public factory needs consent once, and a self-hosted factory needs no consent', async () => {
  const scene = new Scene();
  const kernelArgs = ['ip=10.0.4.7::10.0.4.1:255.255.255.0'];
  scene.mayPublish = false;

  await scene.provide(wish('w-1', { kernelArgs, factory: OWN }));
  expect(scene.asked).toEqual([]);
  await expect(scene.provide(wish('w-1', { kernelArgs }), wish('w-2', { extensions: ['zfs'] }))).rejects.toThrow(
    'kept',
  );
  expect(scene.posts()).toBe(0);

  scene.mayPublish = true;
  await scene.provide(wish('w-1', { kernelArgs }));
  await scene.provide(wish('w-1', { kernelArgs }));

  expect(scene.asked).toEqual([
    { host: 'factory.talos.dev', lines: ['w-1: the kernel argument ip (an address)'] },
    { host: 'factory.talos.dev', lines: ['w-1: the kernel argument ip (an address)'] },
  ]);
});

test.each([
  [
    { extensions: ['no-such-thing'] },
    'invalid-input',
    'official extension "siderolabs/no-such-thing" is not available',
  ],
  [{ schematic: 'ab'.repeat(32) }, 'not-found', 'factory.talos.dev does not know the schematic abab'],
  [{ talos: 'v1.13' }, 'not-found', 'version 1.13 is not available'],
])("the factory's reason for refusing an image is reported: %j", async (request, code, message) => {
  const rejection = expect(new Scene().provide(wish('w-1', request))).rejects;

  await rejection.toMatchObject({ code, message: expect.stringContaining(message) });
});

test('an unreachable factory is an error with a hint if a schematic needs submitting, and a warning otherwise', async () => {
  const scene = new Scene();
  scene.isSilent = true;

  await scene.provide(wish('w-1'));
  const rejection = expect(scene.provide(wish('w-1'), wish('w-2', { extensions: ['zfs'] }))).rejects;

  expect(scene.said).toEqual([expect.stringContaining('No schematic has to be submitted')]);
  await rejection.toMatchObject({
    code: 'unreachable',
    message: expect.stringContaining('the schematics of w-2,'),
    hint: `submit w-2 to ${PUBLIC_FACTORY}`,
  });
});

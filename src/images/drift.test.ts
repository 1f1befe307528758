import { expect, it } from 'vitest';
import { schematicId, type Schematic } from '../talos/schematic/schematic.ts';
import { contentId, imageDrift } from './drift.ts';

function schematic(extraKernelArgs: readonly string[], names: readonly string[] = [], more: object = {}): Schematic {
  const officialExtensions = names.map((name) => `siderolabs/${name}`);
  return { customization: { extraKernelArgs, systemExtensions: { officialExtensions }, ...more } };
}

function described(one: Schematic) {
  const { extraKernelArgs: kernelArgs = [], systemExtensions } = one.customization ?? {};
  const extensions = systemExtensions?.officialExtensions ?? [];
  return { talos: 'v1.13.9', id: schematicId(one).id, contentId: contentId(one), kernelArgs, extensions };
}

it.each([
  ['extensions in another order', schematic([], ['zfs', 'btrfs']), schematic([], ['btrfs', 'zfs']), false],
  ['arguments in another order', schematic(['a=1', 'b=2']), schematic(['b=2', 'a=1']), false],
  [
    'META for the boot media',
    schematic([], ['zfs'], { meta: [{ key: 10, value: 'a' }] }),
    schematic([], ['zfs']),
    false,
  ],
  ['another main console', schematic(['console=a', 'console=b']), schematic(['console=b', 'console=a']), true],
  [
    'huge pages of another size',
    schematic(['hugepagesz=1G', 'hugepages=2']),
    schematic(['hugepages=2', 'hugepagesz=1G']),
    true,
  ],
  ['one more argument', schematic(['a=1']), schematic(['a=1', 'b=2']), true],
  ['one argument less', schematic(['a=1', 'b=2']), schematic(['a=1']), true],
  ['one more extension', schematic([], ['zfs']), schematic([], ['zfs', 'btrfs']), true],
])('an image with %s needs an upgrade only if the installed system would differ', (_, runs, wants, differs) => {
  const running = described(runs);
  const wanted = described(wants);

  const { reasons } = imageDrift(
    { ...running, schematic: running.id, commandLine: running.kernelArgs },
    { ...wanted, schematicId: wanted.id, installer: `factory.talos.dev/metal-installer/${wanted.id}:v1.13.9` },
  );

  expect(reasons.length > 0).toBe(differs);
});

import { describe, expect, it } from 'vitest';
import { document, variedFile } from '../../../test/support/checked.ts';
import { loadSound } from '../../../test/support/cluster-file.ts';
import { configOf } from '../configured.ts';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import type { DiskSelector, NodeSpec } from '../../spec/model.ts';
import { installSetting } from './install.ts';

function nodeOn(disk: DiskSelector): NodeSpec {
  const [node] = smallCluster({ controlPlanes: 1 }).nodes;
  if (node === undefined) throw new Error('the cluster has no node');
  return { ...node, install: { disk, wipe: false } };
}

const installOf = (disk: DiskSelector) =>
  installSetting(nodeOn(disk), { installer: 'img' }, '1.13').fragments[0]?.['machine'];

describe('the install disk before 1.14', () => {
  it('is set by name or by selector', () => {
    expect(installOf({ name: '/dev/sda' })).toMatchObject({ install: { disk: '/dev/sda' } });
    expect(installOf({ serial: 'S1' })).toMatchObject({ install: { diskSelector: { serial: 'S1' } } });
  });

  it('is matched by bus path if its type is virtio, and keeps its other conditions', () => {
    expect(installOf({ type: 'virtio', size: '> 5GB' })).toMatchObject({
      install: { diskSelector: { size: '> 5GB', busPath: '/pci*/virtio*' } },
    });
    expect(installOf({ type: 'virtio', busPath: '/pci*/virtio1' })).toMatchObject({
      install: { diskSelector: { busPath: '/pci*/virtio1' } },
    });
  });

  it('is rejected if it has both a name and a selector, so that no condition is silently dropped', () => {
    expect(() => installOf({ name: '/dev/sda', serial: 'S1' })).toThrow('both `name` and `serial`');
  });
});

describe('kernel arguments of the image', () => {
  const argumentsFor = (minor: '1.11' | '1.12') =>
    installSetting(nodeOn({ name: '/dev/sda' }), { installer: 'img', kernelArgs: ['iommu=pt'] }, minor).fragments[0];

  it('are copied to the config up to 1.11 for GRUB, but not later, when Talos rejects them', () => {
    expect(argumentsFor('1.11')).toMatchObject({ machine: { install: { extraKernelArgs: ['iommu=pt'] } } });
    expect(argumentsFor('1.12')).not.toHaveProperty('machine.install.extraKernelArgs');
  });
});

it.each(['', 'cp: { install: null }'])(
  'patches that go back to `machine.install` on 1.14 keep the installer: %s',
  async (variation) => {
    const patches = `${document('UnattendedInstallConfig', '$patch: delete')}, { machine: { install: { disk: /dev/sdb } } }`;
    const installer = 'registry.example/installer:v1.14.1';
    const cluster = await loadSound(
      variedFile(`talos: v1.14.1, image: { installer: "${installer}" }, patches: [${patches}]`, variation),
    );

    expect(cluster.nodes.map((node) => configOf(cluster, node))[0]).toMatchObject({
      installer,
      host: { usesImageArguments: true },
      install: { kind: 'path', path: '/dev/sdb' },
    });
  },
);

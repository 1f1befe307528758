/** Nodes whose disk runs full of images, on simulated machines: what `status` says of the chain, and what keeps it from happening. */
import { describe, expect, test } from 'vitest';
import type { Condition } from '../../../src/health/condition.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';

const GIB = 2 ** 30;

function file(worker: string, rest = ''): string {
  return `ichor: 1
name: full
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, platform: metal, address: 10.0.4.111, mac: "00:23:24:00:00:02", install: { disk: { serial: S2 } }, ${worker} }
${rest}`;
}

async function up(text: string): Promise<OperatorWorld> {
  const world = await operatorWorld(text);
  expect(await world.apply()).toMatchObject({ exit: 0 });
  return world;
}

async function pressureOf(world: OperatorWorld): Promise<Condition | undefined> {
  const { conditions } = await world.status();
  return conditions.find(({ name }) => name === 'disk-pressure');
}

test('an image that is evicted while it is pulled is told, with what the disk has room for', async () => {
  const world = await up(file('volumes: { EPHEMERAL: { maxSize: 28GiB } }'));
  const before = await pressureOf(world);
  world.simulation.fault('w-1', { kind: 'images', pulling: { image: 'ghcr.io/home/rocm:7', sizeBytes: 12e9 } });
  const during = await pressureOf(world);
  const { plan } = await world.plan();
  world.simulation.fault('w-1', { kind: 'images', pulling: { image: 'ghcr.io/home/small:1', sizeBytes: 10e9 } });
  const smaller = await pressureOf(world);

  expect(before).toMatchObject({ state: 'succeeded', message: '2 of 2 nodes' });
  expect(during).toMatchObject({
    state: 'failed',
    message:
      'w-1 has DiskPressure while it pulls ghcr.io/home/rocm:7, attempted 3 times. An image is stored twice until it is unpacked. ' +
      'EPHEMERAL has 30.1 GB, enough for an image of 11.7 GB. Give the node a larger disk, or enlarge EPHEMERAL',
  });
  expect(during?.evidence).toEqual([
    expect.stringMatching(/^w-1: Pulling image "ghcr.io\/home\/rocm:7", 3 times, last at 2/),
    expect.stringMatching(/^w-1: EvictionThresholdMet, 3 times, last at .*: Attempting to reclaim ephemeral-storage$/),
    expect.stringMatching(/^w-1: FreeDiskSpaceFailed, once, .*Failed to free sufficient space/),
    'w-1: DiskPressure: kubelet has disk pressure',
  ]);
  expect(plan.findings).toContainEqual(expect.objectContaining({ rule: 'node-disk-pressure', node: 'w-1' }));
  expect(smaller?.state).toBe('succeeded');
});

describe('a worker with 64 GiB, a cache of images on it, and Longhorn', () => {
  const volumes = 'volumes: { EPHEMERAL: { maxSize: 60GiB }, longhorn: { size: 40GB, disk: nvme } }';
  const cache = { kind: 'images', unusedBytes: 55 * GIB } as const;

  function installLonghorn(world: OperatorWorld): void {
    const template = {
      metadata: { labels: { app: 'longhorn-manager' } },
      spec: { containers: [{ image: 'manager' }] },
    };
    world.put('/apis/apps/v1/namespaces/longhorn-system/daemonsets/longhorn-manager', { spec: { template } });
  }

  test('the chain is shown: images, DiskPressure, and none of Longhorn’s disks is Ready, though another one is full', async () => {
    const world = await up(file(volumes));
    installLonghorn(world);
    const before = await pressureOf(world);
    world.simulation.fault('w-1', cache);
    const during = await pressureOf(world);

    expect(before?.state).toBe('succeeded');
    expect(during).toMatchObject({
      state: 'failed',
      message:
        'w-1 has DiskPressure, and Longhorn uses none of its disks. Make the kubelet remove unused images earlier ' +
        '(imageGCHighThresholdPercent: 70, imageGCLowThresholdPercent: 55), and check what else fills /var. ' +
        'If the disk has room, correct its `evictionHard`, which sets how much space must stay free',
    });
    expect(during?.evidence.slice(-3)).toEqual([
      'w-1: DiskPressure: kubelet has disk pressure',
      'w-1: Longhorn: KubernetesNodePressure: Kubernetes node w-1 has pressure: KubeletHasDiskPressure, kubelet has disk pressure',
      'w-1: Longhorn: its disk /var/mnt/longhorn is not Ready',
    ]);
  });

  test('with the feature the kubelet clears the same images in time', async () => {
    const world = await up(file(volumes, 'features: { longhorn: { nodes: [w-1] } }\n'));
    installLonghorn(world);
    world.simulation.fault('w-1', cache);

    expect(await pressureOf(world)).toMatchObject({ state: 'succeeded' });
  });
});

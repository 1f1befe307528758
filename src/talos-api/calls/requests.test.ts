/** Tests the requests whose protobuf defaults would be harmful, or that differ between Talos minors. */
import { toJson } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { describe, expect, it } from 'vitest';
import { sessionOver } from '../../../test/support/router-session.ts';
import { ContainerDriver, ContainerdNamespace } from '../../gen/proto/common/common_pb.ts';
import { State, WatchRequestSchema, type WatchRequest } from '../../gen/proto/cosi/state_pb.ts';
import { ImageService } from '../../gen/proto/machine/image_pb.ts';
import { LifecycleService } from '../../gen/proto/machine/lifecycle_pb.ts';
import {
  ApplyConfigurationRequest_Mode,
  MachineService,
  ResetRequestSchema,
  type ApplyConfigurationRequest,
  type ImagePullRequest,
  type LogsRequest,
  type ResetRequest,
} from '../../gen/proto/machine/machine_pb.ts';
import type { InstallerProgress } from '../port.ts';
import { readBootId } from '../resources/machine.ts';

describe('ApplyConfiguration', () => {
  const seen: ApplyConfigurationRequest[] = [];
  const session = sessionOver((router) => {
    router.service(MachineService, {
      applyConfiguration(request) {
        seen.push(request);
        return {
          messages: [
            {
              mode: ApplyConfigurationRequest_Mode.NO_REBOOT,
              modeDetails: 'Applied configuration without a reboot',
              warnings: ['w'],
            },
          ],
        };
      },
    });
  });

  it('always sends the mode, since the protobuf default is a reboot', async () => {
    const result = await session.applyConfiguration({ config: 'a: 1', mode: 'auto' });

    expect(seen.at(-1)?.mode).toBe(ApplyConfigurationRequest_Mode.AUTO);
    expect(result).toEqual({
      mode: 'no-reboot',
      details: 'Applied configuration without a reboot',
      diff: '',
      warnings: ['w'],
    });
  });

  it('omits the try timeout unless one is given, since zero would roll back at once', async () => {
    await session.applyConfiguration({ config: 'a: 1', mode: 'try' });
    expect(seen.at(-1)?.tryModeTimeout).toBeUndefined();

    await session.applyConfiguration({ config: 'a: 1', mode: 'try', tryTimeoutMs: 90_000 });
    expect(seen.at(-1)?.tryModeTimeout?.seconds).toBe(90n);
  });
});

describe('Watch', () => {
  const seen: WatchRequest[] = [];
  const session = sessionOver((router) => {
    router.service(State, {
      async *watch(request) {
        seen.push(request);
        yield { event: [] };
      },
    });
  });

  it('always sends options, since ≤1.12 crashes without them, and requests bootstrap contents only for a whole kind', async () => {
    for await (const _ of session.watchResources({ namespace: 'runtime', type: 'T', id: 'x' })) break;
    for await (const _ of session.watchResources({ namespace: 'runtime', type: 'T' })) break;

    expect(seen.map((request) => toJson(WatchRequestSchema, request))).toEqual([
      { namespace: 'runtime', type: 'T', id: 'x', options: {}, apiVersion: 1 },
      { namespace: 'runtime', type: 'T', options: { bootstrapContents: true }, apiVersion: 1 },
    ]);
  });
});

describe('Logs', () => {
  it('requests the whole log, since the protobuf default is zero lines', async () => {
    const seen: LogsRequest[] = [];
    const session = sessionOver((router) => {
      router.service(MachineService, {
        async *logs(request) {
          seen.push(request);
          yield { bytes: new TextEncoder().encode('line\n') };
        },
      });
    });

    for await (const line of session.logs({ id: 'kubelet' })) expect(line).toBe('line');
    for await (const _ of session.logs({ id: 'pod', namespace: 'k8s.io', tailLines: 5 })) continue;

    expect(seen.map(({ namespace, driver, tailLines, follow }) => ({ namespace, driver, tailLines, follow }))).toEqual([
      { namespace: 'system', driver: ContainerDriver.CONTAINERD, tailLines: -1, follow: false },
      { namespace: 'k8s.io', driver: ContainerDriver.CRI, tailLines: 5, follow: false },
    ]);
  });
});

describe('Reset', () => {
  it('names exactly the partitions and disks that it was given', async () => {
    const seen: ResetRequest[] = [];
    const session = sessionOver((router) => {
      router.service(MachineService, {
        reset(request) {
          seen.push(request);
          return { messages: [{ actorId: 'a' }] };
        },
      });
    });

    expect(
      await session.reset({
        graceful: true,
        reboot: true,
        partitions: [{ label: 'EPHEMERAL', wipe: true }],
        mode: 'system-disk',
      }),
    ).toEqual({ actorId: 'a' });

    expect(seen.map((request) => toJson(ResetRequestSchema, request))).toEqual([
      {
        graceful: true,
        reboot: true,
        systemPartitionsToWipe: [{ label: 'EPHEMERAL', wipe: true }],
        mode: 'SYSTEM_DISK',
      },
    ]);
  });
});

describe('pulling an image', () => {
  it('uses ImageService if the node has it (≥1.13), and returns the name with the digest', async () => {
    const session = sessionOver((router) => {
      router.service(ImageService, {
        async *pull({ containerd, imageRef }) {
          expect(containerd).toMatchObject({ driver: ContainerDriver.CRI, namespace: ContainerdNamespace.NS_SYSTEM });
          yield { response: { case: 'pullProgress', value: { layerId: 'l' } } };
          yield { response: { case: 'name', value: `${imageRef}@sha256:1` } };
        },
      });
    });

    expect(await session.imagePull('installer', 'system')).toEqual({ name: 'installer@sha256:1' });
  });

  it('falls back to MachineService.ImagePull if the node lacks ImageService (≤1.12)', async () => {
    const seen: ImagePullRequest[] = [];
    const session = sessionOver((router) => {
      router.service(MachineService, {
        imagePull(request) {
          seen.push(request);
          return { messages: [{}] };
        },
      });
    });

    expect(await session.imagePull('kubelet', 'cri')).toEqual({ name: 'kubelet' });
    expect(seen[0]?.namespace).toBe(ContainerdNamespace.NS_CRI);
  });

  it('does not fall back after a failed pull', async () => {
    const session = sessionOver((router) => {
      router.service(ImageService, {
        // oxlint-disable-next-line require-yield
        async *pull() {
          throw new ConnectError('image not found', Code.NotFound);
        },
      });
      router.service(MachineService, { imagePull: () => ({ messages: [{}] }) });
    });

    await expect(session.imagePull('x', 'cri')).rejects.toMatchObject({ talosCode: 'not-found' });
  });
});

describe('Containers', () => {
  it('lists pod containers but not sandboxes, which have no log', async () => {
    const pod = { namespace: 'k8s.io', podId: 'web/shop-1' };
    const session = sessionOver((router) => {
      router.service(MachineService, {
        containers({ namespace, driver }) {
          expect({ namespace, driver }).toEqual({ namespace: 'k8s.io', driver: ContainerDriver.CRI });
          const containers = [
            { ...pod, id: 'web/shop-1', name: 'web/shop-1', status: 'SANDBOX_READY' },
            { ...pod, id: 'web/shop-1:app:cc', name: 'app', status: 'CONTAINER_EXITED', image: 'shop:2' },
          ];
          return { messages: [{ containers }] };
        },
      });
    });

    expect(await session.containers()).toEqual([
      { id: 'web/shop-1:app:cc', name: 'app', pod: 'web/shop-1', isRunning: false, image: 'shop:2' },
    ]);
  });
});

describe('LifecycleService.Upgrade', () => {
  it("yields the installer's output and exit code, and does not throw on a non-zero code", async () => {
    const session = sessionOver((router) => {
      router.service(LifecycleService, {
        async *upgrade() {
          yield { progress: { response: { case: 'message', value: 'writing' } } };
          yield { progress: { response: { case: 'exitCode', value: 1 } } };
        },
      });
    });
    const seen: InstallerProgress[] = [];
    for await (const progress of session.lifecycleUpgrade({ image: 'i', store: 'system' })) seen.push(progress);

    expect(seen).toEqual([
      { kind: 'message', text: 'writing' },
      { kind: 'exit', code: 1 },
    ]);
  });
});

describe('the boot id', () => {
  it('is read from /proc if COSI does not have it (<1.14)', async () => {
    const session = sessionOver((router) => {
      router.service(State, {
        get() {
          throw new ConnectError('resource type "BootIDs.runtime.talos.dev" is not supported', Code.PermissionDenied);
        },
      });
      router.service(MachineService, {
        async *read({ path }) {
          expect(path).toBe('/proc/sys/kernel/random/boot_id');
          yield { bytes: new TextEncoder().encode('6f0b8e0e\n') };
        },
      });
    });

    expect(await readBootId(session)).toBe('6f0b8e0e');
  });

  it('has no fallback if permission is denied', async () => {
    const session = sessionOver((router) => {
      router.service(State, {
        get() {
          throw new ConnectError('not authorized', Code.PermissionDenied);
        },
      });
    });

    await expect(readBootId(session)).rejects.toMatchObject({ talosCode: 'permission-denied' });
  });
});

describe('a snapshot upload', () => {
  it('is split into messages of at most 32 KiB, and arrives intact', async () => {
    const received: Uint8Array[] = [];
    const session = sessionOver((router) => {
      router.service(MachineService, {
        async etcdRecover(messages) {
          for await (const { bytes } of messages) received.push(bytes);
          return { messages: [{}] };
        },
      });
    });
    const snapshot = Buffer.alloc(100_000, 'snap');

    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield snapshot;
    }

    await session.etcdRecover(chunks());

    expect(Math.max(...received.map(({ length }) => length))).toBe(32 * 1024);
    expect(Buffer.concat(received).equals(snapshot)).toBe(true);
  });
});

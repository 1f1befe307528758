/** Rules for every implementation of the Proxmox port, and the server that they are tested with: a simulated cluster of two hosts. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ProxmoxSession, TaskState } from '../../../src/providers/proxmox/port.ts';
import { followTask } from '../../../src/providers/proxmox/tasks.ts';
import type { CallFault } from '../../../src/sim/faults.ts';
import type { ProxmoxDefinition } from '../../../src/sim/proxmox/definition.ts';
import type { Clock } from '../../../src/base/system.ts';

export const TOKEN = 'ichor@pve!cli=11111111-2222-4333-8444-555555555555';
const ISO_URL = 'https://factory.talos.dev/image/abc/v1.13.9/nocloud-amd64.iso';

/** A foreign machine is on the second host. */
export const PROXMOX: ProxmoxDefinition = {
  host: 'atlas.example',
  port: 8006,
  nodes: ['atlas', 'helios'],
  storages: [
    { name: 'local', content: ['iso', 'vztmpl'] },
    { name: 'local-lvm', content: ['images'] },
  ],
  machines: [{ vmid: 200, node: 'helios', config: { name: 'web', net0: 'virtio=BC:24:11:00:00:01,bridge=vmbr0' } }],
  lacks: ['Sys.Modify'],
  // Long enough for a look while it is at work.
  takesMs: { create: 60_000, download: 1_000 },
  isoAt: (url) => (url === ISO_URL ? { sizeBytes: 300_000_000 } : undefined),
  leaseOf: () => ({ kind: 'dhcp', ip: '10.0.4.250', prefix: 24 }),
};

export interface ProxmoxUnderTest {
  readonly clock: Clock;
  session(token?: string): ProxmoxSession;
  /** The fault for calls of this name, until `clear`. */
  fault(method: string, fault: CallFault): void;
  clear(): void;
  close(): Promise<void>;
}

const OPTIONS = { name: 'cp-1', cores: 2, memory: 4096, scsi0: 'local-lvm:32,discard=on', boot: 'order=scsi0' };

export function describeProxmox(name: string, open: () => Promise<ProxmoxUnderTest>): void {
  describe(`Proxmox port: ${name}`, () => {
    let server: ProxmoxUnderTest;
    let session: ProxmoxSession;
    beforeAll(async () => {
      server = await open();
      session = server.session();
    });
    afterAll(() => server.close());

    const ended = async (task: string): Promise<TaskState> => {
      const { signal } = new AbortController();
      await followTask({ session, clock: server.clock, what: 'it', deadlineMs: 600_000 }, task, signal);
      return session.task(task);
    };

    test('a machine is made: its id is taken at once, it is locked until its task ends, then it can be started', async () => {
      expect(await session.isFree(301)).toBe(true);
      expect(await session.config('atlas', 301)).toBeUndefined();

      const creation = await session.create('atlas', 301, OPTIONS);
      if (creation.kind !== 'begun') throw new Error(creation.why);

      expect(await session.isFree(301)).toBe(false);
      expect(await session.status('atlas', 301)).toEqual({ isRunning: false, lock: 'create' });
      expect(await session.task(creation.task)).toEqual({ kind: 'running' });
      expect(await ended(creation.task)).toEqual({ kind: 'done' });
      expect(await session.config('atlas', 301)).toMatchObject({
        name: 'cp-1',
        scsi0: 'local-lvm:vm-301-disk-0,discard=on,size=32G',
      });

      await ended(await session.start('atlas', 301));
      expect(await session.status('atlas', 301)).toEqual({ isRunning: true });
    });

    test('an id that another machine has is no error but an answer, and so is a machine that is not there', async () => {
      expect(await session.create('atlas', 200, OPTIONS)).toEqual({
        kind: 'taken',
        why: expect.stringContaining("already exists on node 'helios'"),
      });
      expect(await session.hostOf(200)).toBe('helios');
      expect(await session.machines()).toContainEqual({ vmid: 200, host: 'helios' });
      expect(await session.hostOf(999)).toBeUndefined();
      expect(await session.config('atlas', 200)).toBeUndefined();
      expect(await session.config('helios', 200)).toMatchObject({ name: 'web' });
    });

    test('the host downloads an ISO; a second one of that name, and an address that gives nothing, end as failed tasks', async () => {
      const order = { storage: 'local', url: ISO_URL, content: 'iso', fileName: 'talos.iso' } as const;
      expect(await session.volumes('atlas', 'local', 'iso')).toEqual([]);

      await ended(await session.download('atlas', order));

      expect(await session.volumes('atlas', 'local', 'iso')).toEqual([
        { id: 'local:iso/talos.iso', sizeBytes: 300_000_000 },
      ]);
      expect(await session.sizeOfUrl('atlas', ISO_URL)).toBe(300_000_000);
      await expect(ended(await session.download('atlas', order))).rejects.toThrow(/refusing to override/);

      const nowhere = { ...order, url: 'https://factory.talos.dev/nothing', fileName: 'other.iso' };
      await expect(ended(await session.download('atlas', nowhere))).rejects.toMatchObject({
        code: 'failed',
        message: expect.stringContaining('exit code 8'),
      });
    });

    test('what the token may do at a path', async () => {
      const rights = await session.rights('/vms/301');

      expect(rights).toContain('VM.Allocate');
      expect(rights).not.toContain('Sys.Modify');
    });

    test('storages with what they may hold', async () => {
      expect(await session.storages('atlas')).toEqual([
        { name: 'local', content: ['iso', 'vztmpl'], isActive: true },
        { name: 'local-lvm', content: ['images'], isActive: true },
      ]);
    });

    test('a wrong parameter is named', async () => {
      await expect(session.create('atlas', 302, { ...OPTIONS, memroy: 1 })).rejects.toMatchObject({
        code: 'failed',
        message: expect.stringContaining('memroy: property is not defined in schema'),
      });
    });

    test('an unknown token is refused, and no message has it', async () => {
      const wrong = server.session('ichor@pve!cli=not-a-secret-of-proxmox');

      const error: unknown = await wrong.storages('atlas').catch((reason: unknown) => reason);

      expect(error).toMatchObject({ code: 'permission-denied' });
      expect(JSON.stringify([error, String(error)])).not.toContain('not-a-secret');
    });

    test.each([
      ['PermissionDenied', 'Permission check failed (/vms/303, VM.Allocate)', 'permission-denied'],
      ['Internal', "can't lock file '/var/lock/qemu-server/lock-303.conf' - got timeout", 'unreachable'],
      ['Internal', 'cluster not ready - no quorum?', 'failed'],
    ] as const)('%s "%s" is %s, in the words of the server', async (code, message, expected) => {
      server.fault('create', { kind: 'refused', code, message });

      await expect(session.create('atlas', 303, OPTIONS)).rejects.toMatchObject({
        code: expected,
        message: expect.stringContaining(message),
      });
      server.clear();
    });

    test('a server that breaks off is unreachable; one that never answers ends at the deadline, and at the stop of the caller', async () => {
      server.fault('storage', { kind: 'broken' });
      await expect(session.storages('atlas')).rejects.toMatchObject({ code: 'unreachable' });
      server.clear();
      server.fault('storage', { kind: 'silent' });
      const stop = new AbortController();

      await expect(session.storages('atlas', { timeoutMs: 1_000 })).rejects.toMatchObject({ code: 'deadline' });
      const stopped = session.storages('atlas', { signal: stop.signal });
      stop.abort();

      await expect(stopped).rejects.toMatchObject({ code: 'interrupted' });
      server.clear();
    });
  });
}

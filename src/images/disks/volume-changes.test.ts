import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { planVolumeChanges, recreateProcedure } from './volume-changes.ts';
import type { PresentVolume, WantedVolume } from './volume-changes.ts';

const WORKER = { role: 'worker', talos: 'v1.13.9' } as const;
const GB = 10n ** 9n;
const PRESENT: PresentVolume = {
  id: 'u-data',
  sizeBytes: 500n * GB,
  filesystem: 'xfs',
  isEncrypted: false,
  freeBehindBytes: 0n,
};
const WANTED: WantedVolume = {
  id: 'u-data',
  minSizeBytes: 500n * GB,
  maxSizeBytes: 500n * GB,
  grow: false,
  filesystem: 'xfs',
  isEncrypted: false,
};

function change(wanted: Partial<WantedVolume>, present: Partial<PresentVolume> = {}): string {
  const [first] = planVolumeChanges([{ ...PRESENT, ...present }], [{ ...WANTED, ...wanted }], WORKER);
  return first === undefined ? 'nothing' : `${first.kind}: ${first.text}`;
}

test('an unchanged volume needs no action, a new volume is created, and an undeclared volume keeps its data', () => {
  expect(change({})).toBe('nothing');
  expect(planVolumeChanges([], [WANTED], WORKER)).toMatchObject([
    { kind: 'create', text: 'u-data is created with 500.0 GB' },
  ]);
  expect(planVolumeChanges([PRESENT, { ...PRESENT, id: 'STATE' }], [], WORKER)).toMatchObject([
    { kind: 'leave', id: 'u-data' },
  ]);
});

test('shrinking a volume destroys it, and the message names the volume', () => {
  expect(change({ minSizeBytes: 400n * GB, maxSizeBytes: 400n * GB })).toBe(
    'destroys: destroys u-data: it has 500.0 GB, above the maximum of 400.0 GB, and Talos never shrinks a partition',
  );
});

test.each<[string, Partial<WantedVolume>, RegExp]>([
  ['encryption', { isEncrypted: true }, /encryption is being enabled/],
  ['another file system', { filesystem: 'ext4' }, /its filesystem changes from xfs to ext4/],
  ['a larger minimum without growing', { minSizeBytes: 600n * GB, maxSizeBytes: 600n * GB }, /it does not grow/],
  [
    'a larger minimum without space',
    { minSizeBytes: 600n * GB, maxSizeBytes: 600n * GB, grow: true },
    /not enough free space that it can grow into/,
  ],
])('%s also destroys the volume', (_name, wanted, text) => {
  expect(change(wanted)).toMatch(/^destroys: /);
  expect(change(wanted)).toMatch(text);
});

test('a volume grows into the free space directly after it, up to its maximum', () => {
  expect(change({ maxSizeBytes: 800n * GB, grow: true }, { freeBehindBytes: 200n * GB })).toBe(
    'grow: u-data grows at the next boot, from 500.0 GB to 700.0 GB',
  );
  expect(change({ maxSizeBytes: 600n * GB, grow: true }, { freeBehindBytes: 200n * GB })).toMatch(/to 600\.0 GB/);
  expect(change({ maxSizeBytes: 800n * GB, grow: true })).toBe('nothing');
});

test.each([
  ['v1.11.6', 'drop'],
  ['v1.13.9', 'reset'],
])('on Talos %s, EPHEMERAL is shrunk by a %s, and a control plane leaves etcd first', (talos, how) => {
  const ephemeral = { ...PRESENT, id: 'EPHEMERAL' };
  const smaller = { ...WANTED, id: 'EPHEMERAL', minSizeBytes: undefined, maxSizeBytes: 100n * GB };
  const [controlplane] = planVolumeChanges([ephemeral], [smaller], { role: 'controlplane', talos });
  const [worker] = planVolumeChanges([ephemeral], [smaller], { role: 'worker', talos });

  const steps = controlplane?.kind === 'destroys' ? controlplane.procedure : [];
  const loss = steps.findIndex((step) => step.startsWith('talosctl -n NODE reset'));
  expect(steps.findIndex((step) => step.includes('majority'))).toBeLessThan(loss);
  expect(steps.some((step) => step.includes('--drop-partition'))).toBe(how === 'drop');
  expect(steps.at(-1)).toBe('wait until the node is a voting etcd member again');
  expect(worker?.kind === 'destroys' && worker.procedure.join(' ')).not.toMatch(/etcd/);
});

test('on Talos 1.11, a single control plane takes an etcd snapshot instead of leaving etcd', () => {
  const steps = recreateProcedure('EPHEMERAL', { role: 'controlplane', talos: 'v1.11.6', isAlone: true });

  expect(steps[0]).toContain('etcd snapshot');
  expect(steps.join(' ')).not.toMatch(/etcd leave|--graceful /);
  expect(steps.at(-1)).toMatch(/before any `ichor apply`.*--recover-from=db\.snapshot/);
});

test('a user volume is recreated by dropping its partition between two config changes', () => {
  const [remade] = planVolumeChanges([PRESENT], [{ ...WANTED, isEncrypted: true }], WORKER);
  expect(remade?.kind === 'destroys' && remade.procedure).toContain(
    'talosctl -n NODE wipe disk PARTITION --drop-partition',
  );
});

test('a volume that is already within the wanted size limits is never destroyed', async () => {
  await fc.assert(
    fc.property(
      fc.bigInt({ min: GB, max: 900n * GB }),
      fc.bigInt({ min: 0n, max: 90n * GB }),
      fc.bigInt({ min: 0n, max: 90n * GB }),
      fc.boolean(),
      (size, below, above, grow) => {
        const wanted = { ...WANTED, minSizeBytes: size > below ? size - below : 0n, maxSizeBytes: size + above, grow };
        return planVolumeChanges([{ ...PRESENT, sizeBytes: size }], [wanted], WORKER).every(
          ({ kind }) => kind === 'grow',
        );
      },
    ),
  );
});

test('a larger minimum does not destroy a volume if Talos does not report the free space after it', () => {
  const wanted = { ...WANTED, grow: true, minSizeBytes: 10n ** 13n, maxSizeBytes: undefined };

  const changes = planVolumeChanges([{ ...PRESENT, freeBehindBytes: undefined }], [wanted], WORKER);

  expect(changes).toMatchObject([{ kind: 'grow', text: expect.stringContaining('if there is free space') }]);
});

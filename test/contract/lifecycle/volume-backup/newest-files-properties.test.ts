/**
 * Over any sequence of writes, nights, lost disks, deleted PVCs, restores and interrupted runs, no run replaces the newest files without a
 * consent, or reports a restore of older files than it could have had.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Consent } from '../../../../src/lifecycle/core/consent/consent.ts';
import type { Operation, RunResult } from '../../../../src/lifecycle/core/runner/operation.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { restoreVolumes } from '../../../../src/lifecycle/volume-backup/index.ts';
import { runConsenting } from '../../../support/any-operation.ts';
import { deployWithClaim, filesIn, passNight, setFiles } from '../../../support/backed-up-volumes.ts';
import {
  backedUpOnDataDisk,
  blankDisk,
  deleteVolume,
  NODE,
  SPARES,
  unplugDisk,
  withDisk,
} from '../../../support/data-disk.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { createMemoryNotes } from '../../../support/memory-store.ts';

const { signal } = new AbortController();

/** A run is stopped when a step of this kind starts. The application may write before another computer runs the same command. */
const interruptions = fc.option(
  fc.record({
    at: fc.constantFrom('hold-workloads', 'bootstrap-etcd', 'install-addon', 'fetch-volumes', 'swap-volumes'),
    writesMeanwhile: fc.boolean(),
  }),
  { nil: undefined, freq: 3 },
);
type Interruption = typeof interruptions extends fc.Arbitrary<infer Value> ? Value : never;

const quietEvents = fc.constantFrom('write', 'write', 'night', 'night', 'blankDisk', 'recreateClaim', 'restoreAll');
const runs = fc.constantFrom('replaceDisk', 'replaceDisk', 'rebuild', 'rebuildAfterLoss');
const episodes = fc.record({ before: fc.array(quietEvents, { maxLength: 5 }), run: runs, interruption: interruptions });

/** The cluster, and what its application knows of the PVC. */
class Story {
  #disks = ['OLD', ...SPARES];
  #id = 1111;
  #written = 0;
  /** The files that this PVC has held, oldest first. A PVC that is deleted takes them with it. */
  #held = ['good'];
  readonly #heldByDeleted: string[] = [];
  world: OperatorWorld;
  automaticRestores = 0;

  constructor(world: OperatorWorld) {
    this.world = world;
  }

  get #folder(): string {
    return `pvc-${this.#id}_default_notes`;
  }

  get #note(): string | undefined {
    return filesIn(this.world, NODE, this.#folder)['note'];
  }

  write(): void {
    this.#written += 1;
    setFiles(this.world, NODE, this.#folder, { note: `version ${this.#written}` });
    this.#noteHeld();
  }

  night(): Promise<void> {
    return passNight(this.world, NODE);
  }

  blankDisk(): void {
    blankDisk(this.world);
  }

  async recreateClaim(): Promise<void> {
    await deleteVolume(this.world, String(this.#id));
    setFiles(this.world, NODE, this.#folder, {});
    this.#heldByDeleted.push(...this.#held);
    this.#held = [];
    this.#createClaim();
    this.write();
  }

  async restoreAll(): Promise<void> {
    await runConsenting(this.world, restoreVolumes({ volumes: ['all'] }), signal);
    this.#noteHeld();
  }

  async replaceDisk(interruption: Interruption): Promise<void> {
    await unplugDisk(this.world, this.#disks.shift());
    await this.#run(operations.apply, interruption, this.#newestBackedUp());
  }

  rebuild(interruption: Interruption): Promise<void> {
    return this.#run(operations.rebuildAll, interruption, this.#note ?? this.#newestBackedUp());
  }

  /** The only control plane is lost first, so no backup precedes the wipes. */
  async rebuildAfterLoss(interruption: Interruption): Promise<void> {
    const reset = operations.reset({ node: 'cp-1', what: ['EPHEMERAL'], graceful: false });
    await runConsenting(this.world, reset, signal);

    // Without its PersistentVolume, files or backups, nothing shows that the PVC is not the deleted one of that name.
    const deleted = this.#heldByDeleted.findLast((note) => this.#isBackedUp(note));
    await this.#run(operations.rebuildAll, interruption, this.#note ?? this.#newestBackedUp() ?? deleted);
  }

  #createClaim(): void {
    this.#id += 1;
    deployWithClaim(this.world, NODE, 'notes', String(this.#id));
  }

  #noteHeld(): void {
    if (this.#note !== undefined) this.#held.push(this.#note);
  }

  #newestBackedUp(): string | undefined {
    return this.#held.findLast((note) => this.#isBackedUp(note));
  }

  #isBackedUp(note: string): boolean {
    return this.world.simulation.world().volumeSnapshots?.some(({ files }) => files['note'] === note) === true;
  }

  /** `newest` are the newest files of the PVC that the run can get. */
  async #run(operation: () => Operation, interruption: Interruption, newest: string | undefined): Promise<void> {
    let result = await this.#runElsewhere(operation(), interruption?.at);

    if (result.exit === 130) {
      if (interruption?.writesMeanwhile && (await this.#isApplicationRunning())) this.write();

      const present = (await this.#isApplicationRunning()) ? this.#note : undefined;
      result = await this.#runElsewhere(operation());
      if (present !== undefined) return expect(this.#note, result.message).toBe(present);
    }

    expect(result.exit, result.message).toBe(0);
    expect(this.#note, result.message).toBe(newest);
    expect(result.message.includes('restored default/notes')).toBe(newest !== undefined);

    this.#noteHeld();
    if (newest !== undefined) this.automaticRestores += 1;
  }

  async #isApplicationRunning(): Promise<boolean> {
    const volume = { apiVersion: 'v1', plural: 'persistentvolumes', name: `pvc-${this.#id}` };

    return (await this.world.withKubernetes(({ objects }) => objects.get(volume)).catch(() => undefined)) !== undefined;
  }

  /** Each run is on a new computer, and gives every consent but that to replace a PVC's files. */
  async #runElsewhere(operation: Operation, stopAt?: string): Promise<RunResult> {
    const stop = new AbortController();
    const askConsent = async (consents: readonly Consent[]) =>
      !consents.some(({ subject }) => subject.startsWith('pvc/'));

    this.world = await operatorWorld(withDisk(this.#disks[0] ?? ''), {
      inside: this.world,
      notes: createMemoryNotes(),
      onEvent: ({ kind, step }) => {
        if (kind === 'step-started' && stopAt !== undefined && step?.startsWith(stopAt)) stop.abort();

        // GitOps creates the PVC in a new cluster.
        if (kind === 'step-done' && step === 'try-addon/volume-backup') this.#createClaim();
      },
    });

    return this.world.using((opened) => opened.run(operation, { askConsent }, stop.signal));
  }
}

test('a run brings back the newest files of a PVC, and replaces none unasked', { timeout: 3_600_000 }, async () => {
  let restores = 0;

  await fc.assert(
    fc.asyncProperty(fc.array(episodes, { minLength: 2, maxLength: 3 }), async (plot) => {
      const story = new Story(await backedUpOnDataDisk());

      for (const { before, run, interruption } of plot) {
        for (const event of before) await story[event]();
        await story[run](interruption);
      }

      restores += story.automaticRestores;
    }),
    { numRuns: 6 * Number(process.env['ICHOR_CONFORMANCE_SCALE'] ?? 1), endOnFailure: true },
  );

  expect(restores).toBeGreaterThan(0);
});

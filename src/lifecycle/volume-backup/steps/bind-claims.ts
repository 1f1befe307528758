/** Gives PVCs a folder that a restore can fill: one that no pod has used yet, and one whose node has left the cluster. */
import { IchorError, messageOf } from '../../../base/errors.ts';
import { monotonic, sleep, timeoutSignal } from '../../../base/system.ts';
import { getKind } from '../../../kubernetes/kinds/kind.ts';
import { VOLUMES } from '../../../kubernetes/kinds/storage.ts';
import { containersOf } from '../../../kubernetes/kinds/workloads.ts';
import { map } from '../../../kubernetes/objects.ts';
import type { LiveObject, Manifest } from '../../../kubernetes/port.ts';
import { claimAddress, listClaimUsers } from '../../../kubernetes/volumes/local-path-claims.ts';
import { createPlacementPod, removePlacementPods } from '../../../kubernetes/volumes/placement-pods.ts';
import { readClaimPlaces } from '../../core/step/claim-places.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import { defineStep } from '../../core/step/step-kind.ts';
import type { ClusterStep, Texts } from '../../core/step/step.ts';
import { readBackupJob, serverOf } from '../../core/step/volume-task.ts';
import { ACTS_ONCE } from './restore-steps.ts';
import { noteDeletedClaim, recreateClaims } from '../../../kubernetes/volumes/stopped-workloads.ts';

const POLL_MS = 1_000;
/** How long the wait goes on after the last PVC has got its folder. */
const PATIENCE_MS = 3 * 60_000;
const DELETION_MS = 2 * 60_000;

/** What Kubernetes notes on a PVC when it binds it. */
const BINDING_ANNOTATION = /^(pv|volume|volume\.beta)\.kubernetes\.io\/(?!storage-class$)/;

/** The PVC as it was before it was bound. */
export function unboundManifest(claim: LiveObject): Manifest {
  const { name, namespace = '', labels = {}, annotations = {}, ownerReferences } = claim.metadata;
  const { volumeName: _, ...spec } = map(claim, 'spec');
  const own = Object.fromEntries(Object.entries(annotations).filter(([key]) => !BINDING_ANNOTATION.test(key)));
  const metadata = { name, namespace, labels, annotations: own, ownerReferences };

  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec };
}

/** `manifest` is the new PVC as JSON, and `volume` the PersistentVolume of the old one. */
type ReplaceStep = ClusterStep<{ claim: string; uid: string; manifest: string; volume: string }>;

export const replaceClaim = defineStep<ReplaceStep>({
  ...ACTS_ONCE,
  kind: 'replace-claim',
  deadlineMs: 5 * 60_000,
  describe: ({ args }) => `recreate the PVC ${args.claim}, because its node is no longer in the cluster`,
  action: {
    async run({ args }, context) {
      const server = serverOf(context);
      const address = claimAddress(args.claim);

      // Ctrl-C must not come between the deletion and the creation.
      const options = { signal: timeoutSignal(2 * DELETION_MS) };
      await noteDeletedClaim(server, { by: context.holder ?? 'ichor', ...args }, options);
      if ((await server.get(address, options))?.metadata.uid === args.uid)
        await server.remove(address, args.uid, options);

      const deadline = monotonic(context.clock) + DELETION_MS;
      while ((await server.get(address, options))?.metadata.uid === args.uid) {
        if (monotonic(context.clock) > deadline)
          throw new IchorError('failed', `the PVC ${args.claim} is stuck in Terminating`, {
            hint: `A pod or a finalizer holds it. Once it is gone, repeat the restore, which creates it again.`,
          });

        await sleep(context.clock, POLL_MS, options.signal);
      }

      await recreateClaims(server, options);

      const place = { apiVersion: 'v1', plural: 'persistentvolumes', name: args.volume };
      const volume = args.volume === '' ? undefined : await getKind(server, VOLUMES, place, options);
      if (volume !== undefined && volume.spec.persistentVolumeReclaimPolicy !== 'Retain')
        await server.remove(place, volume.metadata.uid, options);

      return { kind: 'accepted', evidence: `${args.claim} was recreated` };
    },
  },
});

/** A PVC that gets no folder fails no other, so the step succeeds without it. */
export const bindClaims = defineStep<ClusterStep<{ claims: Texts }>>({
  ...ACTS_ONCE,
  kind: 'bind-claims',
  deadlineMs: 60 * 60_000,
  describe: ({ args }) => `let the scheduler place ${args.claims.join(', ')}`,
  action: {
    async run({ args }, context) {
      const { clock, signal } = context;
      let open = await withoutFolder(args.claims, context);
      await requestNodes(open, context);

      for (let progressAt = monotonic(clock); open.length > 0 && monotonic(clock) - progressAt < PATIENCE_MS;) {
        await sleep(clock, POLL_MS, signal);

        const left = await withoutFolder(open, context);
        if (left.length < open.length) progressAt = monotonic(clock);
        open = left;
      }

      // The pods stay until all are placed, since their anti-affinity counts only those that exist.
      await removePlacementPods(serverOf(context), args.claims, { signal });

      return {
        kind: 'accepted',
        evidence: open.length > 0 ? `no directory for ${open.join(', ')}` : 'every PVC has a directory',
      };
    },
  },
});

export async function withoutFolder(claims: Texts, context: Parameters<typeof readClaimPlaces>[1]): Promise<Texts> {
  const places = await readClaimPlaces(claims, context);

  return claims.filter((name) => !places.some(({ claim }) => claim === name));
}

/** A PVC for which a pod waits is placed with that pod. */
async function requestNodes(claims: Texts, context: StepContext): Promise<void> {
  const { signal, report } = context;
  const server = serverOf(context);
  const image = await readJobImage(context);

  for (const claim of claims) {
    const users = await listClaimUsers(server, [claim], { signal });
    if (users.some((pod) => pod.endsBy === undefined)) continue;

    await removePlacementPods(server, [claim], { signal });
    await createPlacementPod(server, { claim, image }, { signal }).catch((reason: unknown) => {
      signal.throwIfAborted();
      report(`warning: no pod could ask for ${claim}: ${messageOf(reason)}`, 'notice');
    });
  }
}

async function readJobImage(context: StepContext): Promise<string> {
  for (const { name } of context.cluster.nodes) {
    const job = await readBackupJob(serverOf(context), name, context.signal);
    const image = job && containersOf(job)[0]?.image;
    if (image !== undefined) return image;
  }

  throw new IchorError('failed', 'no node has a CronJob of volume-backup', { hint: 'Run `ichor apply` first.' });
}

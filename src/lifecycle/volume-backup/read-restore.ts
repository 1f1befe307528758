/** Reads what a restore of PVCs needs to know: their backups, their folders, and what uses them. It changes nothing. */
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import { IchorError } from '../../base/errors.ts';
import { NODES } from '../../kubernetes/kinds/cluster.ts';
import { getKind, listKind } from '../../kubernetes/kinds/kind.ts';
import { CLAIMS } from '../../kubernetes/kinds/storage.ts';
import type { LiveObject } from '../../kubernetes/port.ts';
import { claimAddress, listLocalPathClaims, type LocalPathClaim } from '../../kubernetes/volumes/local-path-claims.ts';
import { readClaimUses, type ClaimUse } from '../../kubernetes/volumes/stopped-workloads.ts';
import { readClaimFolder, type ClaimFolder } from '../../observe/facts/claim-folder.ts';
import { registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import { backedUpNode, coverageOf } from '../../spec/volume-backup.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import { openNode } from '../core/step/change-node.ts';
import { nodeOfHost } from '../core/step/claim-places.ts';
import type { PlanInput } from '../core/step/draft.ts';
import type { StepContext } from '../core/step/step-context.ts';
import { serverOf } from '../core/step/volume-task.ts';

export interface VolumeSelection {
  /** `NAMESPACE/NAME`, `NAMESPACE` or `all`, which is the lost PVCs unless `time` is given. */
  readonly volumes: readonly string[];
  /** Takes the newest backup up to this time, in milliseconds since the epoch. */
  readonly time?: number;
  /** The ids of the histories to restore from, for the PVCs that have several. One PVC takes any PVC's history. */
  readonly histories?: readonly string[];
  /** For these PVCs, an empty folder that a pod uses counts as having files, since its application is just starting. */
  readonly expectsWrites?: readonly string[];
  /** For these PVCs, `status` goes on reporting the loss that preceded the restored files. Any other restore settles it. */
  readonly keepsLossOpen?: readonly string[];
}

/** Where a PVC's files would go. */
export type RestorePlace =
  | { readonly kind: 'folder'; readonly node: string; readonly folder: ClaimFolder }
  /** It waits for its first pod. */
  | { readonly kind: 'unbound' }
  /** Its folder was on a node that has left the cluster. */
  | { readonly kind: 'stranded'; readonly host: string; readonly object: LiveObject }
  | { readonly kind: 'absent' }
  | { readonly kind: 'unusable'; readonly why: string; readonly hint: string };

export interface RestoreTarget {
  readonly claim: string;
  readonly place: RestorePlace;
}

export interface VolumeRestoreFacts {
  readonly backups: readonly VolumeBackup[];
  readonly targets: readonly RestoreTarget[];
  readonly uses: readonly ClaimUse[];
}

export async function readVolumeRestore(
  selection: VolumeSelection,
  { tools }: RunDeps,
  input: PlanInput,
  signal: AbortSignal,
): Promise<VolumeRestoreFacts> {
  if (tools.volumeBackups === undefined)
    throw new IchorError('invalid-input', `${input.cluster.file} does not have the feature volume-backup`, {
      hint: 'Write `features: { volume-backup: { install: true } }`, with the `backup` that made the backups, and run `ichor apply`.',
    });

  const backups = await tools.volumeBackups.list(signal);
  const known = [...new Set(backups.map(({ claim }) => claim))].toSorted();
  const claims = takesAnyHistory(selection) ? selection.volumes : selectClaims(selection.volumes, known);
  const bound = await listLocalPathClaims(serverOf(tools), { signal });

  const reads = claims.map(async (claim): Promise<RestoreTarget> => {
    const own = bound.find((one) => one.claim === claim);
    const access = { ...tools, signal };
    return { claim, place: await (own ? readBoundPlace(own, input, access) : readUnboundPlace(claim, input, access)) };
  });
  const targets = await Promise.all(reads);
  const usable = targets
    .filter(({ place }) => place.kind !== 'unusable' && place.kind !== 'absent')
    .map(({ claim }) => claim);

  return { backups, targets, uses: await readClaimUses(serverOf(tools), usable, { signal }) };
}

/** One PVC and one history leave no doubt what goes where. */
export function takesAnyHistory({ volumes, histories = [] }: VolumeSelection): boolean {
  return volumes.length === 1 && histories.length === 1 && /^[a-z0-9-]+\/[a-z0-9.-]+$/.test(volumes.join());
}

/** Throws if an entry matches no PVC that has a backup. */
function selectClaims(entries: readonly string[], known: readonly string[]): readonly string[] {
  const matches = (entry: string, claim: string): boolean =>
    entry === 'all' || entry === claim || claim.startsWith(`${entry.replace(/\/$/, '')}/`);

  const unknown = entries.find((entry) => !known.some((claim) => matches(entry, claim)));
  if (unknown === undefined) return known.filter((claim) => entries.some((entry) => matches(entry, claim)));

  throw new IchorError('not-found', unknown === 'all' ? 'no PVC has a backup' : `${unknown} has no backup`, {
    hint:
      known.length === 0
        ? '`ichor backup --volumes` takes the first backups now.'
        : `Write NAMESPACE/NAME, a namespace or \`all\`. These PVCs have backups: ${known.join(', ')}. To restore a single PVC from another PVC's backup, add --history ID.`,
  });
}

type Access = Pick<StepContext, 'kubernetes' | 'reach' | 'signal'>;

async function readBoundPlace(claim: LocalPathClaim, input: PlanInput, access: Access): Promise<RestorePlace> {
  const { cluster, observation } = input;
  const node = nodeOfHost(claim.host, input);
  if (node === undefined) return readStrandedPlace(claim, access);

  const open = registeredNode(node, observation)?.ready ? await openNode(node, access) : undefined;
  if (open === undefined)
    return {
      kind: 'unusable',
      why: `its directory is on ${claim.host}, which is not Ready`,
      hint: `If that node is gone for good, run \`ichor remove ${node}\`. Then run this command again.`,
    };

  // An excluded PVC may have backups from before.
  const { folder } = backedUpNode(cluster, node) ?? {};
  if (!claim.path.startsWith(`${folder}/`) || coverageOf(cluster, node, claim) === 'elsewhere')
    return {
      kind: 'unusable',
      why: `volume-backup does not cover its directory ${claim.path} on ${node}`,
      hint: `Give ${node} the features local-path and volume-backup, and leave local-path's \`pathPattern\` as it is.`,
    };

  return { kind: 'folder', node, folder: await readClaimFolder(open.session, claim.path, open.options) };
}

async function readStrandedPlace({ claim, host }: LocalPathClaim, access: Access): Promise<RestorePlace> {
  const { signal } = access;
  const nodes = await listKind(serverOf(access), NODES, { signal });
  if (nodes.some(({ metadata }) => [metadata.name, metadata.labels['kubernetes.io/hostname']].includes(host)))
    return {
      kind: 'unusable',
      why: `its directory is on ${host}, which is not in the cluster file`,
      hint: `If that node is gone for good, run \`kubectl delete node ${host}\`. Then run this command again.`,
    };

  const object = await serverOf(access).get(claimAddress(claim), { signal });
  return object === undefined ? { kind: 'absent' } : { kind: 'stranded', host, object };
}

async function readUnboundPlace(claim: string, { observation }: PlanInput, access: Access): Promise<RestorePlace> {
  const { signal } = access;
  const found = await getKind(serverOf(access), CLAIMS, claimAddress(claim), { signal });
  const deleted = observation.stoppedWork?.claims?.[claim];

  if (found === undefined && deleted !== undefined)
    return { kind: 'stranded', host: 'its node', object: JSON.parse(deleted.manifest) };
  if (found === undefined) return { kind: 'absent' };

  const { storageClassName, volumeName } = found.spec;
  const classes = (await access.kubernetes?.()?.storageClasses({ signal })) ?? [];
  const provisioner = classes.find(({ name }) => name === storageClassName)?.provisioner;
  if (volumeName !== undefined || provisioner?.includes('local-path') !== true)
    return {
      kind: 'unusable',
      why: 'it is not a PVC of local-path now',
      hint: 'Get the files directly with restic, as docs/guide/volume-restore.md shows.',
    };

  return { kind: 'unbound' };
}

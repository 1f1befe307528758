/** The nodes and files that `ichor serve netboot` serves. A changed cluster file takes effect once all its images are downloaded. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { createImagePlanner } from '../../images/node-image.ts';
import type { ImagePlan } from '../../images/plan-image.ts';
import { bootTarget } from '../../netboot/boot-target.ts';
import { createBootDirectory, type BootDirectory, type BootNode } from '../../netboot/boot/directory.ts';
import type { MatchboxTree } from '../../netboot/existing/matchbox-tree.ts';
import type { ServedFile } from '../../netboot/http/served-file.ts';
import { hasErrors } from '../../spec/load.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { wallClock, sleep } from '../../base/system.ts';
import { isIdentified } from './arming.ts';
import { createTargetFetcher } from './boot-targets.ts';
import type { ClusterSource, FetchImage, ServerHost } from './host.ts';
import type { MatchboxFolder } from './matchbox-folder.ts';

export interface BootCatalog {
  readonly directory: BootDirectory;
  /** The image files to serve, keyed by their path relative to the server's root. */
  readonly files: ReadonlyMap<string, ServedFile>;
  /** Nodes that cannot be served because they have no MAC, UUID or serial. */
  readonly unidentifiedNodes: readonly string[];
}

export interface CatalogDeps {
  readonly fetchImage: FetchImage;
  readonly matchbox: Pick<MatchboxFolder, 'tree'> | undefined;
}

export async function loadBootCatalog(cluster: Cluster, { fetchImage, matchbox }: CatalogDeps): Promise<BootCatalog> {
  const fetchTarget = createTargetFetcher(cluster, { fetchImage });
  const planOf = createImagePlanner(cluster);
  const nodes: BootNode[] = [];
  const unidentifiedNodes: string[] = [];
  const files = new Map<string, ServedFile>();

  for (const node of cluster.nodes) {
    const { macs, uuid, serial } = node.identity;
    if (!isIdentified(node)) {
      unidentifiedNodes.push(node.name);
      continue;
    }

    const isDeferred = matchbox !== undefined && bootsProfile(node, planOf(node), matchbox.tree());
    const fetched = isDeferred ? undefined : await fetchTarget(node);
    for (const [path, asset] of fetched?.files ?? []) files.set(path, { ...asset, tag: asset.sha256 });
    nodes.push({
      name: node.name,
      macs,
      target: fetched?.target ?? bootTarget(node, planOf(node), { args: [] }),
      isDeferred,
      uuid,
      serial,
      isPersistent: node.boot.persistent === true ? true : undefined,
      isNetworkFirst: node.power?.netboot === true ? true : undefined,
    });
  }

  return { directory: createBootDirectory(nodes, cluster.file), files, unidentifiedNodes };
}

/**
 * True if the node boots a matchbox profile. False with Secure Boot, which runs no scripts. Also false for a node that always netboots, because
 * it is served the image installed on its disk.
 */
function bootsProfile({ identity, boot }: NodeSpec, { secureboot }: ImagePlan, tree: MatchboxTree): boolean {
  if (secureboot || boot.persistent === true) return false;
  const { macs, uuid = '', serial = '' } = identity;
  return [...macs, ''].some(
    (mac) => tree.find(new Map(Object.entries({ mac, uuid: uuid.toLowerCase(), serial }))) !== undefined,
  );
}

const POLL_INTERVAL_MS = 2_000;
/** Retry delay while the Image Factory is unreachable. */
const TRY_AGAIN_MS = 15_000;

export interface FollowedFile extends CatalogDeps {
  readonly source: ClusterSource;
  /** The cluster as loaded at startup. */
  readonly cluster: Cluster;
  /** Called after each poll with the reason why the catalog is stale, or undefined. */
  onProblem(problem: string | undefined): void;
}

/** Polls the cluster file until the command stops, and calls `onChange` with each new catalog. An invalid file leaves the catalog unchanged. */
export async function followBootCatalog(
  host: ServerHost,
  followed: FollowedFile,
  onChange: (catalog: BootCatalog, cluster: Cluster) => void,
): Promise<void> {
  const clock = wallClock;
  const { file, read } = followed.source;
  let seen = followed.cluster;
  let served = serialize(seen);
  let lastWarning = '';

  for (let wait = POLL_INTERVAL_MS; !host.signal.aborted;) {
    await sleep(clock, wait, host.signal).catch(() => undefined);
    if (host.signal.aborted) return;

    try {
      const { cluster, findings } = await read();
      if (cluster === undefined || hasErrors(findings))
        throw new IchorError('invalid-input', 'it has errors: `ichor check` lists them');

      const now = cluster === seen ? served : serialize(cluster);
      if (now !== served) onChange(await loadBootCatalog(cluster, followed), cluster);
      served = now;
      seen = cluster;
      lastWarning = '';
      followed.onProblem(undefined);
      wait = POLL_INTERVAL_MS;
    } catch (reason) {
      const why = `${file} was not reloaded, so its previous version is still served: ${messageOf(reason)}`;
      if (why !== lastWarning && !host.signal.aborted) host.warn(why);
      followed.onProblem(why);
      lastWarning = why;
      wait = reason instanceof IchorError && reason.code === 'invalid-input' ? POLL_INTERVAL_MS : TRY_AGAIN_MS;
    }
  }
}

/** Serialises the model for comparison, so that editing a comment triggers no reload. */
function serialize(cluster: Cluster): string {
  return JSON.stringify(cluster, (_key, value: unknown) => {
    if (value instanceof Map) return [...value];
    return typeof value === 'bigint' ? String(value) : value;
  });
}

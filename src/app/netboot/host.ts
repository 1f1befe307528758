/** The interfaces that the boot server and config server need from the calling program. */
import type { Random } from '../../base/system.ts';
import type { CachedAsset } from '../../images/cache/asset-cache.ts';
import type { ImageUrls } from '../../images/urls.ts';
import type { OpenedSecrets } from '../../observe/machine-config/render-nodes.ts';
import type { RenderedNode } from '../../render/renderer.ts';
import type { Finding } from '../../spec/finding.ts';
import type { LoadResult } from '../../spec/load.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import type { ResolvedFeature } from '../../spec/node-features.ts';
import type { TalosCredentials } from '../../talos-api/port.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import type { Environment } from '../environment/environment.ts';

export interface ServerHost {
  readonly environment: Environment;
  readonly random: Random;
  /** Stops background work. */
  readonly signal: AbortSignal;
  /** Shows a message to the operator. */
  inform(text: string): void;
  /** Shows a warning about a non-fatal problem. */
  warn(text: string): void;
}

/** The cluster file and its secrets, which may change while a server runs. */
export interface ClusterSource {
  readonly file: string;
  /** Returns the same result as long as the file is unchanged. */
  read(): Promise<LoadResult>;
  hasBundle(cluster: Cluster): boolean;
  openBundle(cluster: Cluster): Promise<SecretsBundle>;
  issueCredentials(bundle: SecretsBundle): Promise<TalosCredentials>;
  /** Returns the cluster's features with their secrets resolved. */
  openFeatures(cluster: Cluster): Promise<readonly ResolvedFeature[]>;
  /** Observes the cluster, and rejects if any of these nodes may not be wiped. */
  checkReinstall(cluster: Cluster, nodes: readonly string[]): Promise<void>;
  /** Validates the configs as Talos would. */
  verify(cluster: Cluster, rendered: ReadonlyMap<string, RenderedNode>, secrets: OpenedSecrets): readonly Finding[];
}

/** Returns a file of a node's image from the cache, and downloads it first if needed. */
export type FetchImage = (cluster: Cluster, node: NodeSpec, asset: keyof ImageUrls) => Promise<CachedAsset>;

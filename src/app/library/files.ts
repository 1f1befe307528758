/** The library's functions that need no machine. Their types name only the fields that callers may rely on. */
import { IchorError, type SourcePosition } from '../../base/errors.ts';
import { planImage as planFullImage } from '../../images/plan-image.ts';
import { loadConfigured } from '../../render/configured.ts';
import { renderNode as renderModelNode } from '../../render/render.ts';
import { loadBundle as loadBundleFile } from '../../secrets/bundle-file.ts';
import { hasErrors as hasErrorSeverity } from '../../spec/load.ts';
import { modelOf, type Cluster, type NodeSpec } from '../../spec/public-cluster.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { renderCluster as renderModel } from '../project/render-cluster.ts';

export interface Finding {
  readonly severity: 'error' | 'warning' | 'notice';
  /** One of Ichor's rule ids, or your own. */
  readonly rule: string;
  readonly message: string;
  readonly hint?: string;
  readonly where?: SourcePosition;
  /** The file's text around `where`, ready to print. */
  readonly frame?: string;
  readonly node?: string;
  /** The reason given under `accept`. */
  readonly accepted?: string;
}

export interface LoadOptions {
  readonly path: string;
  /** Reads the cluster file and each file that it names. Returns undefined for one that does not exist. */
  readonly readFile: (path: string) => string | undefined;
}

export interface LoadResult {
  readonly cluster?: Cluster;
  readonly findings: readonly Finding[];
  /** Gives each finding with a `where` its `frame`. */
  framed(this: void, findings: readonly Finding[]): readonly Finding[];
}

export interface RenderClusterOptions {
  readonly bundle: SecretsBundle;
  /** Default: all nodes. */
  readonly nodes?: readonly string[];
  /** Default: Ichor reads each reference, as the command line does. */
  readonly resolveSecret?: (
    reference:
      | { readonly kind: 'env'; readonly name: string }
      | { readonly kind: 'file'; readonly path: string }
      | { readonly kind: 'sops'; readonly path: string; readonly key: string }
      | { readonly kind: 'exec'; readonly command: readonly string[] },
  ) => Promise<string>;
}

export interface RenderInput {
  readonly cluster: Cluster;
  /** One of `cluster.nodes`. */
  readonly node: NodeSpec;
  readonly bundle: SecretsBundle;
  readonly image: {
    readonly installer: string;
    readonly kernelArgs?: readonly string[];
    readonly modules: readonly { readonly name: string; readonly parameters?: readonly string[] }[];
    readonly sysctls: Readonly<Record<string, string>>;
  };
  /** Only `renderCluster` renders features. */
  readonly features: readonly never[];
}

export interface RenderedNode {
  readonly node: string;
  readonly talos: string;
  /** The machine config as YAML, with its secrets. */
  readonly config: string;
  readonly warnings: readonly string[];
}

export interface ImageRequest {
  readonly talos: string;
  readonly arch: 'amd64' | 'arm64';
  /** Such as `metal` or `nocloud`. */
  readonly platform: string;
  readonly extensions?: readonly string[];
  readonly hardware?: readonly string[];
  readonly kernelArgs?: readonly string[];
  readonly secureboot?: boolean;
  readonly factory?: string;
}

export interface ImagePlan {
  readonly schematicId: string;
  readonly extensions: readonly string[];
  readonly kernelArgs: readonly string[];
  readonly modules: RenderInput['image']['modules'];
  readonly sysctls: Readonly<Record<string, string>>;
  readonly urls: Readonly<
    Record<'installer' | 'iso' | 'diskImage' | 'qcow2' | 'kernel' | 'initramfs' | 'uki' | 'pxe', string>
  >;
  readonly findings: readonly Finding[];
}

export function loadCluster(options: LoadOptions): Promise<LoadResult> {
  return loadConfigured(options);
}

export function hasErrors(findings: readonly Finding[]): boolean {
  return hasErrorSeverity(findings);
}

export async function renderCluster(
  cluster: Cluster,
  options: RenderClusterOptions,
): Promise<ReadonlyMap<string, RenderedNode>> {
  return renderModel(modelOf(cluster), options);
}

export function renderNode(input: RenderInput): RenderedNode {
  const cluster = modelOf(input.cluster);
  const node = cluster.nodes.find(({ name }) => name === input.node.name);
  if (node === undefined) throw new IchorError('invalid-input', `${cluster.file} has no node ${input.node.name}`);

  return renderModelNode({ ...input, cluster, node });
}

export function planImage(request: ImageRequest): ImagePlan {
  return planFullImage(request);
}

export interface LoadBundleOptions {
  readonly path: string;
  /** The age keys, and the places that were searched for them. Called only for an encrypted file. */
  readonly identities: () => Promise<{ readonly keys: readonly string[]; readonly looked: readonly string[] }>;
}

export interface LoadedBundle {
  readonly bundle: SecretsBundle;
  readonly path: string;
  readonly isEncrypted: boolean;
  readonly warnings: readonly string[];
}

export function loadBundle(options: LoadBundleOptions): Promise<LoadedBundle | undefined> {
  return loadBundleFile(options);
}

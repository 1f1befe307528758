/** The public API of the `ichor` package, covered by semantic versioning. The methods of an `Operation` are deprecated for callers. */
export { IchorError, ERROR_CODES, type IchorErrorCode, type SourcePosition } from './base/errors.ts';
export { loadConfigured as loadCluster } from './render/configured.ts';
export { hasErrors, type LoadResult } from './spec/load.ts';
export type { Finding } from './spec/finding.ts';
export type { Cluster, NodeSpec } from './spec/model.ts';
export { renderCluster, type RenderClusterOptions } from './app/project/render-cluster.ts';
export { renderNode, type RenderedNode } from './render/render.ts';
export type { RenderInput } from './render/layers.ts';
export { generateConfig, type GeneratedConfig } from './talos/generate/generate.ts';
export type { GenerateInput, GenerateOptions } from './talos/generate/input.ts';
export { patchConfig, type PatchedText, type PatchOptions, type PatchWarning } from './talos/patch/patch.ts';
export { validateConfig, type ValidateOptions, type Validation } from './talos/validate/validate.ts';
export type { ConfigFinding } from './talos/documents/finding.ts';
export type { SecretsBundle } from './talos/secrets-bundle.ts';
export { generateBundle, parseBundle, renderBundle } from './secrets/bundle.ts';
export { loadBundle, type LoadBundleOptions, type LoadedBundle } from './secrets/bundle-file.ts';
export { schematicId, parseSchematic, VANILLA_SCHEMATIC_ID } from './talos/schematic/schematic.ts';
export { planImage } from './images/plan-image.ts';
export {
  openCluster,
  type OpenCluster,
  type OpenOptions,
  type PlanOptions,
  type RunOptions,
} from './app/runs/open-cluster.ts';
export { operations } from './lifecycle/subjects.ts';
export type { Operation, RunResult } from './lifecycle/core/index.ts';
export type { Consent, PlannedConsent } from './lifecycle/core/index.ts';
export type { RunEvent } from './lifecycle/core/index.ts';
export type { Observation } from './observe/facts/observation.ts';
export type { Plan } from './lifecycle/core/index.ts';

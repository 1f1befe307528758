/** The public API of the `ichor` package, covered by semantic versioning. */
export { IchorError, ERROR_CODES, type IchorErrorCode, type SourcePosition } from './base/errors.ts';
export {
  hasErrors,
  loadCluster,
  planImage,
  renderCluster,
  renderNode,
  type Finding,
  type LoadResult,
  type RenderClusterOptions,
  type RenderedNode,
  type RenderInput,
} from './app/library/files.ts';
export type { Cluster, NodeSpec } from './spec/public-cluster.ts';
export { generateConfig, type GeneratedConfig } from './talos/generate/generate.ts';
export type { GenerateInput, GenerateOptions } from './talos/generate/input.ts';
export { patchConfig, type PatchedText, type PatchOptions, type PatchWarning } from './talos/patch/patch.ts';
export { validateConfig, type ValidateOptions, type Validation } from './talos/validate/validate.ts';
export type { ConfigFinding } from './talos/documents/finding.ts';
export type { SecretsBundle } from './talos/secrets-bundle.ts';
export { generateBundle, parseBundle, renderBundle } from './secrets/bundle.ts';
export { loadBundle, type LoadBundleOptions, type LoadedBundle } from './app/library/files.ts';
export { schematicId, parseSchematic, VANILLA_SCHEMATIC_ID } from './talos/schematic/schematic.ts';
export {
  openCluster,
  operations,
  type OpenCluster,
  type OpenOptions,
  type Operation,
  type PlanOptions,
  type RunOptions,
} from './app/library/cluster.ts';
export type { Consent, Observation, Plan, PlannedConsent, RunEvent, RunResult } from './app/library/results.ts';

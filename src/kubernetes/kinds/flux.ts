/** The sources and syncs of Flux, and the instance of its operator. */
import * as z from 'zod';
import { anyFields, fields, flag, list, metadata, optionalFields, optionalText, text, texts, time } from './fields.ts';
import { defineKind, type ObjectOf } from './kind.ts';
import { reportedStatus } from './reported.ts';

function reference() {
  return optionalFields({ kind: text, name: text, namespace: optionalText });
}

/** A `sourceRef` or a `chartRef`. Without a namespace, it means that of the object that has it. */
export type FluxReference = NonNullable<z.output<ReturnType<typeof reference>>>;

function dependencies() {
  return list({ name: text, namespace: optionalText });
}

function fluxStatus() {
  return { ...reportedStatus(), lastHandledReconcileAt: optionalText };
}

/** Each kind of source has only some of these fields. */
function source() {
  return {
    kind: z.enum(['GitRepository', 'OCIRepository', 'HelmRepository', 'HelmChart', 'Bucket']),
    metadata: metadata(),
    spec: fields({
      suspend: flag,
      url: optionalText,
      ref: fields({ branch: text, tag: text, semver: text, name: text, commit: text }),
      secretRef: fields({ name: optionalText }),
      sourceRef: reference(),
    }),
    status: fields({ ...fluxStatus(), artifact: fields({ revision: optionalText, lastUpdateTime: time }) }),
  };
}

const SOURCE_API = 'source.toolkit.fluxcd.io/v1';

export const GIT_REPOSITORIES = defineKind(SOURCE_API, 'gitRepositories', source);
export const OCI_REPOSITORIES = defineKind(SOURCE_API, 'ociRepositories', source);
export const HELM_REPOSITORIES = defineKind(SOURCE_API, 'helmRepositories', source);
export const HELM_CHARTS = defineKind(SOURCE_API, 'helmCharts', source);
export const BUCKETS = defineKind(SOURCE_API, 'buckets', source);

export type FluxSource = ObjectOf<typeof GIT_REPOSITORIES>;

export const KUSTOMIZATIONS = defineKind('kustomize.toolkit.fluxcd.io/v1', 'kustomizations', () => ({
  kind: z.literal('Kustomization'),
  metadata: metadata(),
  spec: fields({
    suspend: flag,
    path: optionalText,
    sourceRef: reference(),
    dependsOn: dependencies(),
    decryption: fields({ secretRef: fields({ name: optionalText }) }),
    postBuild: fields({ substituteFrom: list({ kind: text, name: text }) }),
  }),
  status: fields({
    ...fluxStatus(),
    lastAppliedRevision: optionalText,
    lastAttemptedRevision: optionalText,
    inventory: fields({ entries: list({}) }),
    history: list({ lastReconciledStatus: text }),
  }),
}));

export type Kustomization = ObjectOf<typeof KUSTOMIZATIONS>;

export const HELM_RELEASES = defineKind('helm.toolkit.fluxcd.io/v2', 'helmReleases', () => ({
  kind: z.literal('HelmRelease'),
  metadata: metadata(),
  spec: fields({
    suspend: flag,
    releaseName: optionalText,
    storageNamespace: optionalText,
    chartRef: reference(),
    chart: fields({ spec: fields({ chart: text, sourceRef: reference(), valuesFiles: texts }) }),
    dependsOn: dependencies(),
    valuesFrom: list({ kind: text, name: text, valuesKey: optionalText, targetPath: optionalText }),
    postRenderers: list({}),
  }),
  status: fields({ ...fluxStatus(), helmChart: optionalText, lastAttemptedRevision: optionalText }),
}));

export type FluxRelease = ObjectOf<typeof HELM_RELEASES>;

export const FLUX_INSTANCES = defineKind('fluxcd.controlplane.io/v1', 'fluxInstances', () => ({
  kind: z.literal('FluxInstance'),
  metadata: metadata(),
  spec: fields({ sync: anyFields }),
  status: fields(fluxStatus()),
}));

export type FluxObject = FluxSource | Kustomization | FluxRelease | ObjectOf<typeof FLUX_INSTANCES>;

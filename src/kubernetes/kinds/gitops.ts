/** The objects of Flux and Argo CD as one type, which `kind` tells apart. */
import type { KubernetesCallOptions, LiveObject, ObjectServer } from '../port.ts';
import { APPLICATION_SETS, APPLICATIONS, type ApplicationSet, type ArgoApplication } from './argocd.ts';
import { FLUX_INSTANCES, GIT_REPOSITORIES, HELM_RELEASES, KUSTOMIZATIONS, type FluxObject } from './flux.ts';
import { listKind, type Kind } from './kind.ts';

export type GitOpsObject = FluxObject | ArgoApplication | ApplicationSet;

const KINDS: Readonly<Record<string, Kind<GitOpsObject>>> = {
  Application: APPLICATIONS,
  ApplicationSet: APPLICATION_SETS,
  FluxInstance: FLUX_INSTANCES,
  HelmRelease: HELM_RELEASES,
  Kustomization: KUSTOMIZATIONS,
};

/** Throws for an object of any other kind. The sources of Flux share one schema. */
export function parseGitOpsObject(live: LiveObject): GitOpsObject {
  return (KINDS[live.kind] ?? GIT_REPOSITORIES).parse(live);
}

/** The objects of all namespaces, in the order of `kinds`. */
export async function listGitOpsObjects(
  server: Pick<ObjectServer, 'list'>,
  kinds: readonly Kind<GitOpsObject>[],
  options: KubernetesCallOptions,
): Promise<readonly GitOpsObject[]> {
  return (await Promise.all(kinds.map((kind) => listKind(server, kind, options)))).flat();
}

/** The Applications and ApplicationSets of Argo CD. */
import * as z from 'zod';
import type { Manifest } from '../port.ts';
import {
  count,
  fields,
  flag,
  list,
  metadata,
  optionalFields,
  optionalText,
  text,
  texts,
  time,
  withDefault,
} from './fields.ts';
import { defineKind, type ObjectOf } from './kind.ts';
import { reportedStatus } from './reported.ts';

const ARGO_API = 'argoproj.io/v1alpha1';

/** Argo CD writes either one source or a list of them. */
function sources() {
  const source = {
    repoURL: optionalText,
    path: optionalText,
    targetRevision: text,
    chart: optionalText,
    directory: fields({ recurse: flag }),
    helm: fields({ releaseName: optionalText }),
  };

  return { source: optionalFields(source), sources: list(source) };
}

function applicationStatus() {
  const revisions = { revision: text, revisions: texts };
  const resource = { kind: text, namespace: text, name: text, status: text };

  return fields({
    ...reportedStatus(),
    sync: fields({ status: withDefault(z.string(), 'Unknown'), ...revisions }),
    health: fields({ status: withDefault(z.string(), 'Unknown'), message: optionalText, lastTransitionTime: time }),
    history: list({ deployedAt: optionalText, ...revisions, ...sources() }),
    resources: list({
      ...resource,
      group: text,
      version: text,
      requiresPruning: flag,
      health: optionalFields({ status: text, message: optionalText }),
    }),
    operationState: fields({
      phase: text,
      message: optionalText,
      retryCount: count,
      startedAt: time,
      syncResult: fields({ ...revisions, resources: list({ ...resource, hookPhase: text, message: text }) }),
    }),
  });
}

export const APPLICATIONS = defineKind(ARGO_API, 'applications', () => ({
  kind: z.literal('Application'),
  metadata: metadata(),
  spec: fields({
    ...sources(),
    destination: fields({ server: text, name: text }),
    syncPolicy: fields({ automated: optionalFields({ enabled: withDefault(z.boolean(), true) }) }),
  }),
  status: applicationStatus(),
}));

export type ArgoApplication = ObjectOf<typeof APPLICATIONS>;
export type ArgoResource = ArgoApplication['status']['resources'][number];
type Sources = Pick<ArgoApplication['spec'], 'source' | 'sources'>;

export function sourcesIn({ source, sources: all }: Sources): Sources['sources'] {
  return all.length > 0 || source === undefined ? all : [source];
}

/** One revision for each source. It is empty where Argo CD knows none. */
export function revisionsIn({
  revision,
  revisions,
}: Pick<ArgoApplication['status']['sync'], 'revision' | 'revisions'>): readonly string[] {
  return revisions.length > 0 ? revisions : [revision];
}

/** Generators, as the URLs of their Git repositories. The CRD does not validate the deepest ones, so they may have any form. */
function generatorRepositories(): z.ZodType<readonly string[]> {
  const nested = fields({ generators: withDefault(z.lazy(generatorRepositories), []).catch([]) });

  return list({ git: fields({ repoURL: optionalText }), matrix: nested, merge: nested }).transform((generators) =>
    generators.flatMap(({ git, matrix, merge }) => git.repoURL ?? [...matrix.generators, ...merge.generators]),
  );
}

export const APPLICATION_SETS = defineKind(ARGO_API, 'applicationSets', () => ({
  kind: z.literal('ApplicationSet'),
  metadata: metadata(),
  spec: fields({ generators: generatorRepositories() }),
  status: fields(reportedStatus()),
}));

export type ApplicationSet = ObjectOf<typeof APPLICATION_SETS>;

/** Other projects have kinds of the same names. */
export function isOfArgoCd(object: Manifest, kind: 'Application' | 'ApplicationSet'): boolean {
  return object.kind === kind && object.apiVersion.startsWith('argoproj.io/');
}

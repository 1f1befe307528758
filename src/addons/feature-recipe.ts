/** Builds the recipe for a feature's in-cluster add-on, which the feature's `install` option requests. */
import type { FeatureAddon, FeatureChart, FeatureProof, AddonInstallOptions } from '../catalog/features/addon.ts';
import type { FeatureDocument } from '../catalog/features/feature.ts';
import type { Proof } from '../kubernetes/addons/proof.ts';
import { testPod } from '../kubernetes/addons/test-pod.ts';
import { PODS } from '../kubernetes/kinds/pods.ts';
import type { LiveObject, Manifest } from '../kubernetes/port.ts';
import { IchorError } from '../base/errors.ts';
import { fieldsOf, isRecord } from '../base/record.ts';
import { locateChart } from '../spec/chart-mirror.ts';
import type { InstalledFeature } from '../spec/node-features.ts';
import { merge } from '../base/merge.ts';
import type { ChartSource, FileSource, Recipe, RecipeProof } from './recipe.ts';
import type { RunningAddon } from '../kubernetes/addons/observe.ts';
import { isLocalChart } from './helm/commands.ts';
import { isOtherVersion } from './release-changes.ts';
import { isSourceOf } from './upgrade-path.ts';

export function featureRecipe({ name, addon, wants, uses }: InstalledFeature, image: string, file: string): Recipe {
  const { namespace, objects = [], secrets = [], proof, isPrivileged = false, needsNoNetwork = false } = addon;
  const version = wants.version ?? addon.version;

  return {
    name,
    product: name,
    title: name,
    version,
    source: sourceOf(name, addon, wants),
    objects: [...(isPrivileged ? [privilegedNamespace(namespace)] : []), ...objects.flatMap(asManifest)],
    secrets:
      secrets.length === 0
        ? undefined
        : secrets.map((secret) => ({ ...secret, namespace, file, ...EMPTY_SECRET_FIELDS })),
    needsNoNetwork: needsNoNetwork || undefined,
    proof: buildProof(name, proof, { image, nodes: addon.nodes ?? uses.map(({ node }) => node.name) }),
  };
}

/** Pins an unpinned feature to its running version, unless the chart has changed (say, an operator replaces a device plugin). */
export function atRunningVersion(feature: InstalledFeature, running: readonly RunningAddon[]): InstalledFeature {
  const { name, definition, addon, wants, uses } = feature;
  const { version, release } = running.find((other) => other.name === name) ?? {};
  const source = sourceOf(name, addon, wants);
  const isSameSource = isSourceOf(source, release) && !(source.kind === 'chart' && isLocalChart(source));
  if (wants.version !== undefined || version === undefined || !isSameSource || !isOtherVersion(version, addon.version))
    return feature;

  const install = { ...wants, version };
  const [first, ...others] = uses;
  const pinned = first && definition.addon?.([{ ...first, options: { ...first.options, install } }, ...others]);
  return { ...feature, wants: install, addon: pinned ?? addon };
}

const EMPTY_SECRET_FIELDS = { labels: {}, text: {}, references: {}, passwords: [] } as const;

function sourceOf(name: string, addon: FeatureAddon, wants: AddonInstallOptions): ChartSource | FileSource {
  const { namespace, movedFrom, changes = [] } = addon;
  const chart = chartOf(name, addon.chart, wants);
  if (chart !== undefined) return { kind: 'chart', namespace, ...chart };

  const places = wants.manifests ?? addon.manifests ?? [];
  return {
    kind: 'files',
    places,
    namespace,
    changes: changes.flatMap(asManifest),
    movedFrom,
  };
}

function chartOf(
  name: string,
  chart: FeatureChart | undefined,
  wants: AddonInstallOptions,
): Omit<ChartSource, 'kind' | 'namespace'> | undefined {
  const place = wants.chart ?? chart?.name;
  if (place === undefined || wants.manifests !== undefined) return undefined;

  return {
    ...locateChart({ chart: place, ...(chart?.repository !== undefined && { repository: chart?.repository }) }, wants),
    release: chart?.release ?? name,
    values: merge(chart?.values ?? {}, wants.values ?? {}),
  };
}

function privilegedNamespace(name: string): Manifest {
  const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
  return { apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } };
}

export function asManifest(document: FeatureDocument): readonly Manifest[] {
  const { apiVersion, kind, metadata } = document;
  if (typeof apiVersion !== 'string' || typeof kind !== 'string' || !isRecord(metadata)) return [];
  return typeof metadata['name'] === 'string'
    ? [{ ...document, apiVersion, kind, metadata: { ...metadata, name: metadata['name'] } }]
    : [];
}

interface ProofTargets {
  readonly image: string;
  readonly nodes: readonly string[];
}

function buildProof(name: string, proof: FeatureProof, { image, nodes }: ProofTargets): RecipeProof {
  const { what } = proof;
  if ('plural' in proof) {
    const { apiVersion, plural } = proof;
    return { what, nodes, of: (names) => ({ name, rounds: [], lists: { apiVersion, plural, names } }) };
  }

  if ('pod' in proof) {
    const { namespace, pod } = proof;
    const own = ownTestPod(`ichor-test-${name}`, namespace, pod);
    return { what, nodes: nodes.slice(0, 1), of: () => ({ name, namespace, rounds: [() => [own]] }) };
  }

  if ('pods' in proof) return { what, nodes, of: (names) => proofOnEachNode(name, proof, names) };

  const { scripts, storageClass, moves } = proof;
  const claimOf = (index: number): string => `ichor-test-${name}-${index}`;
  const of = (names: readonly string[]): Proof => ({
    name,
    rounds: [
      ...(storageClass === undefined ? [] : [() => names.map((_, index) => volumeClaim(claimOf(index), storageClass))]),
      ...scripts.map((script, step) => (earlier: readonly LiveObject[]): readonly Manifest[] => {
        const earlierMessages = terminationMessages(earlier);
        return names.map((node, index) =>
          testPod({
            name: `ichor-test-${name}-${index}-${step}`,
            image,
            script,
            ...testPodOverrides(proof, storageClass === undefined ? undefined : claimOf(index), earlierMessages),
            node: nodeAfter(node, step, moves, names),
          }),
        );
      }),
    ],
  });

  return { what, nodes, of };
}

function ownTestPod(name: string, namespace: string, pod: FeatureDocument): Manifest {
  const metadata = { ...fieldsOf(pod['metadata']), name, namespace };

  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: { ...fieldsOf(pod['spec']), activeDeadlineSeconds: 600 } };
}

/** Throws for a Node that the feature knows by another name, since no pod of it could run there. */
function proofOnEachNode(
  name: string,
  { namespace, pods }: Extract<FeatureProof, { readonly pods: unknown }>,
  names: readonly string[],
): Proof {
  const unknown = names.find((tested) => !pods.some(({ node }) => node === tested));
  if (unknown !== undefined)
    throw new IchorError(
      'failed',
      `${name} cannot run on the Node ${unknown}, which has another name in the cluster file`,
      {
        hint: `Name that node ${unknown} in the file, and run this again.`,
      },
    );

  const own = pods.flatMap(({ node, spec }, index) =>
    names.includes(node) ? ownTestPod(`ichor-test-${name}-${index}`, namespace, { spec }) : [],
  );

  return { name, namespace, rounds: [() => own.slice(0, 1), () => own.slice(1)] };
}

/** The messages that the pods wrote to /dev/termination-log. */
function terminationMessages(objects: readonly LiveObject[]): readonly string[] {
  return objects
    .filter(({ kind }) => kind === 'Pod')
    .flatMap((pod) =>
      PODS.parse(pod).status.containerStatuses.flatMap(({ state }) => state.terminated?.message?.trim() || []),
    );
}

function testPodOverrides(
  { spec = {}, container = {} }: Extract<FeatureProof, { readonly scripts: unknown }>,
  claimName: string | undefined,
  earlierMessages: readonly string[],
): { readonly spec: FeatureDocument; readonly container: FeatureDocument } {
  const env = earlierMessages.length === 0 ? {} : { env: [{ name: 'EARLIER', value: earlierMessages.join(' ') }] };
  if (claimName === undefined) return { spec, container: { ...env, ...container } };
  return {
    spec: { volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }], ...spec },
    container: { ...env, volumeMounts: [{ name: 'data', mountPath: '/data' }], ...container },
  };
}

/** The node `steps` positions after `node`, among the tested members of its group. */
function nodeAfter(
  node: string,
  steps: number,
  groups: readonly (readonly string[])[] = [],
  tried: readonly string[],
): string {
  const group = groups.find((members) => members.includes(node))?.filter((member) => tried.includes(member)) ?? [node];
  return group[(group.indexOf(node) + steps) % group.length] ?? node;
}

function volumeClaim(name: string, storageClassName: string): Manifest {
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name, namespace: 'kube-system' },
    spec: { accessModes: ['ReadWriteOnce'], storageClassName, resources: { requests: { storage: '10Mi' } } },
  };
}

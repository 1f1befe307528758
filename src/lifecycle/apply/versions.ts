/** Chooses this plan's target versions: the next stage of the upgrade path to the file's versions. Also lists the later stages. */
import { imageVersion } from '../../catalog/kubernetes-upgrade.ts';
import { compareVersions, isAtLeastMinor, minorOf, tagOf } from '../../catalog/version.ts';
import type { WantedImage } from '../../images/drift.ts';
import { imageOf, wantedImage } from '../../images/node-image.ts';
import { nodeIn, valueOf, type Observation } from '../../observe/facts/observation.ts';
import { kubernetesImages } from '../../observe/machine-config/kubernetes-images.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { heldBackFindings } from '../add-ons/index.ts';
import { outdatedMediaFindings } from '../bring-up/index.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { lowestControlPlane } from '../kubernetes-upgrade/index.ts';
import { upgradeNoteFindings } from '../talos-upgrade/index.ts';
import { pathText, versionPath, type ClusterVersions, type VersionStage } from './version-path.ts';

export interface PlannedVersions {
  /** The image that each node should run now; nodes that wait for another stage are left out. */
  readonly images: ReadonlyMap<string, WantedImage>;
  /** The Kubernetes version of this stage; absent in a Talos stage. */
  readonly kubernetes?: string;
  /** Kubernetes changes in this stage or a later one. */
  readonly changesKubernetes?: boolean;
  /** All stages, if there are several. */
  readonly path?: Plan['path'];
  /** The stages with their nodes. The first is the one that this plan carries out. */
  readonly stages?: readonly VersionStage[];
  /** The final Talos version of each node whose version changes. */
  readonly lastTalos?: ReadonlyMap<string, string>;
  readonly findings: readonly Finding[];
}

export function planVersions(input: PlanInput, barred: ReadonlySet<string>): PlannedVersions {
  const { images = new Map<string, WantedImage>(), cluster } = input;
  const versions = versionsIn(input);
  const path = versionPath(versions);
  const [stage] = path.stages;
  const kubernetes = tagOf(cluster.kubernetes);

  // Start no stage if the last one is unreachable, because some stages cannot be undone.
  if (path.stuck?.part === 'kubernetes')
    return {
      images: stage === undefined ? images : imagesAtCurrentVersion(input, images),
      findings: [stuckFinding(path.stuck.why, lowestControlPlane(input))],
    };

  // Return the Kubernetes version even if no stage is left, since kubelets may still be older than the control planes.
  if (stage === undefined) return { images, kubernetes, findings: [] };

  const several = path.stages.length < 2 ? {} : { path: path.stages.map(({ part, version }) => ({ part, version })) };
  const lastTalos = new Map(path.stages.flatMap(({ nodes, version }) => nodes.map((name) => [name, version] as const)));
  const findings = [
    ...(path.stages.length < 2
      ? []
      : [
          pathFinding(
            pathText(path),
            stage.nodes.filter((name) => barred.has(name)),
          ),
        ]),
    ...upgradeNoteFindings(input, lastTalos),
    ...outdatedMediaFindings(input, lastTalos),
    ...(versions.kubernetes === undefined ? [] : heldBackFindings(input, path.stages, versions.kubernetes.runs)),
  ];
  const rest = {
    ...several,
    stages: path.stages,
    lastTalos,
    findings,
    changesKubernetes: path.stages.some(({ part }) => part === 'kubernetes'),
  };
  if (stage.part === 'kubernetes')
    return { images: imagesAtCurrentVersion(input, images), kubernetes: stage.version, ...rest };

  return { images: imagesAt(input, images, stage), ...rest };
}

function versionsIn(input: PlanInput): ClusterVersions {
  const { cluster, observation, images } = input;
  const talos = cluster.nodes.flatMap((node) => {
    const runs = runningTalosVersion(observation, node.name);
    const wants = images?.get(node.name)?.talos ?? node.talos;
    return runs === undefined ? [] : [{ node: node.name, runs, wants, kubelet: node.kubernetes }];
  });
  const { kubernetes } = observation;
  const runs =
    lowestControlPlane({ cluster, observation }) ?? (kubernetes.kind === 'read' ? kubernetes.value.version : undefined);
  if (runs === undefined) return { talos };

  const isUnfinished = laggingVersions(input).some((version) => !isAtLeastMinor(version, minorOf(runs)));
  return { talos, kubernetes: { runs, wants: tagOf(cluster.kubernetes), isUnfinished } };
}

/** The running kubelet and kube-proxy versions that are older than the file's. */
function laggingVersions({ cluster, observation, rendered }: PlanInput): readonly string[] {
  const kubelets = cluster.nodes.flatMap(({ name }) => {
    const facts = nodeIn(observation, name)?.facts;
    if (facts === undefined || valueOf(facts.kubernetesParts) === undefined) return [];
    const runs = valueOf(facts.kubernetesNode)?.kubelet;
    if (runs === undefined || compareVersions(runs, cluster.kubernetes) >= 0) return [];
    return [{ runs, wants: imageVersion(kubernetesImages(rendered.get(name)?.config ?? '').get('kubelet') ?? '') }];
  });
  const proxies = ((observation.manifests && valueOf(observation.manifests)) ?? [])
    .filter(({ object, state }) => state === 'behind' && object.endsWith('/kube-proxy'))
    .map(({ image = '', wantedImage: wanted = '' }) => ({ runs: imageVersion(image), wants: imageVersion(wanted) }));

  return [...kubelets, ...proxies].flatMap(({ runs, wants }) =>
    runs !== undefined && wants !== undefined && compareVersions(runs, wants) < 0 ? runs : [],
  );
}

/** The Talos version of a configured node. Undefined in maintenance mode, since such a machine is installed rather than upgraded. */
function runningTalosVersion(observation: Observation, name: string): string | undefined {
  const seen = nodeIn(observation, name);
  return seen?.reached.kind === 'secure' ? valueOf(seen.facts.talos) : undefined;
}

/** Keeps only the images of nodes that need no change of Talos version; the other nodes wait for their stage. */
function imagesAtCurrentVersion(
  { observation }: PlanInput,
  images: ReadonlyMap<string, WantedImage>,
): ReadonlyMap<string, WantedImage> {
  return new Map(
    [...images].filter(([name, { talos }]) => {
      const runs = runningTalosVersion(observation, name);
      return runs === undefined || compareVersions(runs, talos) === 0;
    }),
  );
}

export function imagesAt(
  input: PlanInput,
  images: ReadonlyMap<string, WantedImage>,
  { version, nodes }: VersionStage,
): ReadonlyMap<string, WantedImage> {
  const settled = imagesAtCurrentVersion(input, images);
  return new Map(
    input.cluster.nodes.flatMap((node): readonly (readonly [string, WantedImage])[] => {
      const last = images.get(node.name);
      if (last === undefined) return [];
      if (!nodes.includes(node.name)) return settled.has(node.name) ? [[node.name, last]] : [];
      return [[node.name, intermediateImage(input, node, last, version)]];
    }),
  );
}

/** The image for an intermediate Talos version. A custom installer has none, so its final image is used and the plan reports the skip. */
function intermediateImage({ cluster }: PlanInput, node: NodeSpec, last: WantedImage, version: string): WantedImage {
  if (compareVersions(version, last.talos) === 0) return last;
  const image = wantedImage(imageOf(cluster, { ...node, talos: version }));
  return image.installer === last.installer ? last : image;
}

function stuckFinding(why: string, runs: string | undefined): Finding {
  return {
    ...byRule('kubernetes-upgrade'),
    message: why,
    hint: `Set a version that the cluster can be upgraded to${runs === undefined ? '' : `: ${runs} or later`}.`,
  };
}

/** Reports the upgrade path. `barred` lists the first stage's nodes that get no step because of an error. */
function pathFinding(path: string, barred: readonly string[]): Finding {
  return {
    severity: barred.length === 0 ? 'notice' : 'warning',
    rule: 'version-path',
    message: `the upgrade goes through these versions: ${path}`,
    hint:
      barred.length === 0
        ? 'This plan has the steps of the first stage. `ichor apply` then plans and runs each later stage in turn.'
        : `No later stage begins while there is an error about ${barred.join(', ')}.`,
  };
}

/**
 * Computes the upgrade path to the file's versions. Talos and Kubernetes each advance one minor at a time, through combinations that Talos
 * supports. A run plans each stage from a fresh observation.
 */
import { nextKubernetes } from '../../catalog/kubernetes-upgrade.ts';
import { compareVersions, minorOf } from '../../catalog/version.ts';
import { supportsKubernetes, upgradePath } from '../../catalog/versions.ts';

export interface VersionStage {
  readonly part: 'talos' | 'kubernetes';
  readonly version: string;
  /** The nodes that a Talos stage upgrades. */
  readonly nodes: readonly string[];
}

export interface NodeVersions {
  readonly node: string;
  readonly runs: string;
  readonly wants: string;
  /** The node's kubelet version in the file, which may be older than the cluster's version. */
  readonly kubelet?: string;
}

export interface ClusterVersions {
  readonly talos: readonly NodeVersions[];
  /** The running and desired Kubernetes versions. Absent while the Kubernetes API does not answer. */
  readonly kubernetes?: {
    /** The version that the control planes run. */
    readonly runs: string;
    readonly wants: string;
    /** A kubelet or kube-proxy still runs an older minor. */
    readonly isUnfinished?: boolean;
  };
}

export interface VersionPath {
  readonly stages: readonly VersionStage[];
  /** The component that cannot reach the file's version, and why. */
  readonly stuck?: { readonly part: VersionStage['part']; readonly why: string };
}

/** Upgrades Talos first if its next version supports the running Kubernetes, since newer Kubernetes needs newer Talos. */
export function versionPath(versions: ClusterVersions): VersionPath {
  const stages: VersionStage[] = [];
  let { talos, kubernetes } = versions;

  for (;;) {
    const hop = nextTalos(talos);
    if (hop !== undefined && (kubernetes === undefined || supportsKubernetes(hop.version, kubernetes.runs))) {
      stages.push({ part: 'talos', ...hop });
      talos = talos.map((node) => (hop.nodes.includes(node.node) ? { ...node, runs: hop.version } : node));
      continue;
    }

    if (kubernetes === undefined || compareVersions(kubernetes.runs, kubernetes.wants) === 0)
      return hop === undefined || kubernetes === undefined
        ? { stages }
        : stuckAt(
            stages,
            'talos',
            `Talos ${hop.version} does not support Kubernetes ${kubernetes.runs}, which the file still specifies`,
          );

    const version = nextKubernetes(kubernetes.runs, kubernetes.wants);
    if (version === undefined)
      return stuckAt(
        stages,
        'kubernetes',
        `Kubernetes cannot be downgraded from ${kubernetes.runs} to ${kubernetes.wants}`,
      );

    // Finish a minor that a killed run or closed window left incomplete. Otherwise a node would skip minors or exceed the supported skew.
    const stage =
      kubernetes.isUnfinished === true && minorOf(version) !== minorOf(kubernetes.runs) ? kubernetes.runs : version;
    const unfit = talos.find((node) => !supportsKubernetes(node.runs, lowerVersion(stage, node.kubelet)));
    if (unfit !== undefined)
      return stuckAt(stages, 'kubernetes', `Talos ${unfit.runs} on ${unfit.node} does not support Kubernetes ${stage}`);

    stages.push({ part: 'kubernetes', version: stage, nodes: [] });
    kubernetes = { runs: stage, wants: kubernetes.wants };
  }
}

function lowerVersion(version: string, other: string = version): string {
  return compareVersions(other, version) < 0 ? other : version;
}

function stuckAt(stages: readonly VersionStage[], part: VersionStage['part'], why: string): VersionPath {
  return { stages, stuck: { part, why } };
}

/** Picks the next Talos stage. The oldest nodes go first, so that the cluster never runs more than two minor versions at once. */
function nextTalos(nodes: readonly NodeVersions[]): Pick<VersionStage, 'version' | 'nodes'> | undefined {
  const hops = nodes.flatMap(({ node, runs: from, wants }) => {
    const [version] = upgradePath(from, wants);
    return version === undefined ? [] : [{ node, version }];
  });
  const [first] = hops.toSorted((left, right) => compareVersions(left.version, right.version));
  if (first === undefined) return undefined;

  return {
    version: first.version,
    nodes: hops.filter(({ version }) => version === first.version).map(({ node }) => node),
  };
}

/** Formats the stages of the path: `Talos v1.12.11, Kubernetes v1.35.4, Talos v1.13.9` */
export function pathText({ stages }: VersionPath): string {
  return stages.map(({ part, version }) => `${part === 'talos' ? 'Talos' : 'Kubernetes'} ${version}`).join(', ');
}

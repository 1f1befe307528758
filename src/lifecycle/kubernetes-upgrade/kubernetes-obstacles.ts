/** Finds blockers of a Kubernetes upgrade: removed arguments and APIs, and kubelets that are too old or unreachable. */
import { shellWord } from '../../base/shell-word.ts';
import { imageVersion, KUBELET_SKEW, removedSettings } from '../../catalog/kubernetes-upgrade.ts';
import { isAtLeastMinor, parseVersion } from '../../catalog/version.ts';
import { deadUnnamedNodes, registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import type { KubernetesComponentState } from '../../observe/facts/kubernetes-components.ts';
import { valueOf, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import { identify } from '../../observe/inventory/inventory.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { keysOfSetting } from '../../talos/settings/setting.ts';
import { KUBELET_DOCUMENT } from '../../talos/settings/rows/kubelet.ts';

interface UpgradingComponent {
  readonly node: NodeSpec;
  readonly observed: NodeObservation;
  readonly seen: KubernetesComponentState;
  /** The changes that wait for its upgrade. */
  readonly settings: readonly ConfigDifference[];
}

/** The arguments that Kubernetes `version` refuses, and that the file removes or changes. */
export function leavingArguments(
  { seen: { flags }, settings }: UpgradingComponent,
  version: string,
): readonly string[] {
  const names = (flags === undefined ? [] : removedSettings(flags, version)).flatMap((one) => one.names);
  const isChanged = (name: string): boolean =>
    settings.some(
      (setting) =>
        (setting.change !== 'added' && keysOfSetting(setting).includes(name)) || KUBELET_DOCUMENT.is(setting),
    );

  return [...new Set(names)].filter(isChanged);
}

export function obstaclesTo(input: PlanInput, due: readonly UpgradingComponent[], version: string): readonly Finding[] {
  const { observation } = input;
  const moving = new Set(
    due.flatMap(({ seen, observed }) =>
      seen.name === 'kubelet' ? [valueOf(observed.facts.kubernetesNode)?.name] : [],
    ),
  );
  const old = identify(input.cluster, observation).registered.filter(
    ({ name, kubelet }) =>
      !moving.has(name) && parseVersion(version).minor - parseVersion(kubelet).minor > KUBELET_SKEW,
  );

  return [
    ...removedApiFindings(observation, version),
    ...absentNodes(input, version),
    ...oldKubeProxyFindings(observation, version),
    ...due.flatMap((component) => {
      const {
        node,
        seen: { name, flags },
      } = component;
      const leaving = leavingArguments(component, version);
      const removed = (flags === undefined ? [] : removedSettings(flags, version))
        .filter(({ names }) => !names.some((one) => leaving.includes(one)))
        .map(({ text }) => text);
      if (removed.length === 0) return [];

      return [
        obstacle(
          `${name} on ${node.name} uses ${removed.join(', ')}, which Kubernetes ${version} does not support, so it would not start`,
          'Remove the setting from the cluster file, and run this again. If it was set directly on the node, `ichor apply --prune` removes it.',
          node,
        ),
      ];
    }),
    ...old.map(({ name, kubelet }) =>
      obstacle(
        `Node ${name} has kubelet ${kubelet}, too old for Kubernetes ${version}, and is not upgraded with the others`,
        'Bring the node back, or delete its Node object.',
      ),
    ),
  ];
}

/** Checks a kube-proxy that Ichor does not manage, using the kubelet's version skew limit. */
function oldKubeProxyFindings({ manifests }: Observation, version: string): readonly Finding[] {
  return ((manifests && valueOf(manifests)) ?? []).flatMap(({ object, state, why, image = '' }) => {
    const runs =
      object.endsWith('/kube-proxy') && (state === 'foreign' || state === 'edited') ? imageVersion(image) : undefined;
    if (runs === undefined || parseVersion(version).minor - parseVersion(runs).minor <= KUBELET_SKEW) return [];

    return obstacle(
      `${object} runs ${runs}, too old for Kubernetes ${version}, and Ichor leaves it as it is: ${why ?? 'Talos does not manage it'}`,
      'Update this workload to the current version of the API servers, with the tool that manages it. Then run this again.',
    );
  });
}

/** An unreachable node blocks the upgrade: its kubelet cannot be upgraded, and the kube-proxy rollout would wait forever. */
function absentNodes({ cluster, observation }: PlanInput, version: string): readonly Finding[] {
  const silent = observation.nodes
    .filter(({ node, reached }) => reached.kind === 'unreachable' && registeredNode(node, observation) !== undefined)
    .map(({ node }) => node);
  return [...silent, ...deadUnnamedNodes(cluster, observation)].map((node) =>
    obstacle(
      `the upgrade to Kubernetes ${version} waits for ${node}, which does not answer`,
      `Bring the node back, or remove it from the cluster with \`ichor remove ${shellWord(node)}\`.`,
    ),
  );
}

function removedApiFindings({ removedObjects: found }: Observation, version: string): readonly Finding[] {
  if (found === undefined) return [];
  if (found.kind === 'unread')
    return [
      obstacle(
        `Ichor cannot tell whether the cluster has objects that Kubernetes ${version} does not serve: ${found.why}`,
        'Run it again when the Kubernetes API answers.',
      ),
    ];

  return found.value
    .filter(({ successor, minor }) => successor === undefined && isAtLeastMinor(version, minor))
    .map(({ resource, names, minor }) =>
      obstacle(
        `Kubernetes ${minor} does not serve ${resource} any more, and the cluster has these objects: ${names.join(', ')}`,
        'Delete these objects, or migrate them to a later API version with the tool that created them.',
      ),
    );
}

/** Reports objects written with a removed API version. They do not block the upgrade, since the writer in `managedFields` may be long gone. */
export function outdatedManifests({ removedObjects }: Observation): readonly Finding[] {
  return ((removedObjects && valueOf(removedObjects)) ?? [])
    .filter(({ successor }) => successor !== undefined)
    .map(({ resource, names, minor, successor }) => ({
      ...byRule('api-version-removed'),
      message: `Kubernetes ${minor} does not serve ${resource} any more, and these objects were written in that version: ${names.join(', ')}`,
      hint: `The objects remain available as ${successor}. Change \`apiVersion\` in their manifests and charts, because the old version cannot be applied again.`,
    }));
}

function obstacle(message: string, hint: string, node?: NodeSpec): Finding {
  return {
    ...byRule('kubernetes-upgrade'),
    message,
    hint,
    node: node?.name,
  };
}

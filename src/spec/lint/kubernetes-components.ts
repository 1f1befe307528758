/** Detects arguments and settings that make the kubelet or a control plane component crash-loop. */
import { kubeletConfigProblem } from '../../catalog/kubelet-config.ts';
import { apiRemovedIn, runtimeConfigVersions } from '../../catalog/kubernetes-apis.ts';
import { argumentProblem, gateRemovedIn, type KubernetesComponent } from '../../catalog/kubernetes-arguments.ts';
import { gateVerdict, knownGates } from '../../catalog/kubernetes-gates.ts';
import { nearest, oneTypoAway } from '../../catalog/nearest.ts';
import { minorOf } from '../../catalog/version.ts';
import type { EffectiveComponent } from '../../talos/effective/kubernetes.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { listAt, mapAt, textAt } from '../../talos/effective/accessors.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { isRefusedToKubelets } from './registration.ts';
import { type ConfigOrigin, type ConfigRule, type ConfiguredCluster, fatalSettings } from './rule.ts';
import { findingIn } from './rule.ts';
import { type SettingMatcher, anyOf, fieldsBelow } from '../../talos/settings/setting.ts';
import { KUBELET_FIELDS, KUBELET_DOCUMENT } from '../../talos/settings/rows/kubelet.ts';
import { API_SERVER, CONTROLLER_MANAGER, SCHEDULER } from '../../talos/settings/rows/control-plane.ts';

export const kubernetesComponentRules: readonly ConfigRule[] = [
  { name: 'the arguments of Kubernetes components are valid', check: checkComponents },
  { name: 'Kubernetes knows the feature gates', check: checkGates },
];

const COMPONENT_INFO: Readonly<
  Record<KubernetesComponent, { readonly name: string; readonly path: readonly string[] }>
> = {
  kubelet: { name: 'the kubelet', path: ['machine', 'kubelet'] },
  apiServer: { name: 'the API server', path: ['cluster', 'apiServer'] },
  controllerManager: { name: 'the controller manager', path: ['cluster', 'controllerManager'] },
  scheduler: { name: 'the scheduler', path: ['cluster', 'scheduler'] },
};
const COMPONENT_SETTINGS: Readonly<Record<KubernetesComponent, SettingMatcher>> = {
  kubelet: anyOf(KUBELET_FIELDS, KUBELET_DOCUMENT),
  apiServer: API_SERVER,
  controllerManager: CONTROLLER_MANAGER,
  scheduler: SCHEDULER,
};
const COMPONENTS = ['kubelet', 'apiServer', 'controllerManager', 'scheduler'] as const;

function componentsOf({ role }: NodeSpec): readonly KubernetesComponent[] {
  return role === 'controlplane' ? COMPONENTS : ['kubelet'];
}

function checkComponents(cluster: ConfiguredCluster): readonly Finding[] {
  return cluster.nodes.flatMap((node) => {
    const config = cluster.configOf(node);
    if (config === undefined) return [];

    return componentsOf(node).flatMap((component) =>
      [...problemsOf(node, component, config.kubernetes.parts[component]), ...unseenFiles(component, config)].map(
        ({ argument, message, hint, isCertain = true }) =>
          findingIn(
            cluster,
            {
              severity: isCertain ? 'error' : 'warning',
              rule: 'argument-refused',
              message: `${COMPONENT_INFO[component].name} of \`${node.name}\` ${isCertain ? 'does' : 'will most likely'} not start with ${message}`,
              hint: hint ?? 'Correct or remove the setting in the patch.',
              node: node.name,
            },
            originOf(node, component, argument),
          ),
      ),
    );
  });
}

function originOf(node: NodeSpec, component: KubernetesComponent, argument: string): ConfigOrigin {
  const { path } = COMPONENT_INFO[component];
  return {
    node,
    config: [
      [...path, 'extraArgs', argument],
      [...path, 'extraConfig', argument],
      ['extraArgs', argument],
      ['config', argument],
    ],
    spec: [['nodes', node.name]],
  };
}

/** An unknown gate fails `check`. A run refuses only to bring it to a node, since one that runs with it has an image that knows it. */
function checkGates(cluster: ConfiguredCluster): readonly Finding[] {
  return cluster.nodes.flatMap((node) =>
    componentsOf(node).flatMap((component) => {
      const part = cluster.configOf(node)?.kubernetes.parts[component];
      return (part === undefined ? [] : gatesIn(part)).flatMap(({ argument, gate }) => {
        const problem = gateProblem(`${COMPONENT_INFO[component].name} of \`${node.name}\``, gate, node.kubernetes);
        if (problem === undefined) return [];

        const origin = originOf(node, component, argument);
        const gates = fieldsBelow(
          COMPONENT_SETTINGS[component],
          'extraArgs.feature-gates',
          `extraConfig.featureGates.${gate}`,
          `config.featureGates.${gate}`,
        );

        return {
          ...problem,
          ...(problem.failsCheck === true && fatalSettings(gates)),
          ...findingIn(cluster, { ...problem, rule: 'feature-gate-unknown', node: node.name }, origin),
        };
      });
    }),
  );
}

function gateProblem(
  subject: string,
  gate: string,
  kubernetes: string,
): (Pick<Finding, 'severity' | 'message' | 'failsCheck'> & { readonly hint: string }) | undefined {
  const verdict = gateVerdict(gate, kubernetes);
  if (verdict === 'known' || gateRemovedIn(gate, kubernetes) !== undefined) return undefined;

  const known = knownGates(kubernetes);
  const version = `Kubernetes ${minorOf(kubernetes)}`;
  const isUnknown = verdict === 'unknown';
  const close = known.includes(gate) ? undefined : (isUnknown ? nearest : oneTypoAway)(gate, known);
  const hint = close === undefined ? `Look it up in the feature gates of ${version}.` : `Did you mean ${close}?`;
  if (isUnknown) {
    const message = `${subject} does not start with the feature gate ${gate}: ${version} does not know it`;
    return { severity: 'warning', message, hint, failsCheck: true };
  }

  const message = `the feature gate ${gate} for ${subject} is unchecked: Ichor does not have the list of ${version}`;
  return { severity: verdict === 'too-old' && close === undefined ? 'notice' : 'warning', message, hint };
}

/** In an argument, a gate may have the prefix `kube:`, the name of the component that all programs share. */
function gatesIn({
  args,
  config,
}: EffectiveComponent): readonly { readonly argument: string; readonly gate: string }[] {
  const inArgs = (args['feature-gates'] ?? [])
    .flatMap((list) => list.split(','))
    .map((pair) => ({ argument: 'feature-gates', gate: (pair.split('=')[0] ?? '').trim().replace(/^(kube)?:/, '') }));
  const inConfig = Object.keys(mapAt(config, 'featureGates')).map((gate) => ({ argument: 'featureGates', gate }));
  return [...inArgs, ...inConfig].filter(({ gate }) => gate !== '');
}

interface ComponentProblem {
  readonly argument: string;
  readonly message: string;
  readonly hint?: string;
  /** False if the component will probably, but not certainly, fail to start. Defaults to true. */
  readonly isCertain?: boolean;
}

function problemsOf(
  { kubernetes, talos }: NodeSpec,
  component: KubernetesComponent,
  part: EffectiveComponent,
): readonly ComponentProblem[] {
  const { args, config } = part;
  const argumentProblems = Object.keys(args).flatMap((argument) => {
    const problem = argumentProblem(component, argument, kubernetes, talos);
    if (problem === undefined) return [];
    return [{ argument, message: `the argument \`${argument}\`: ${problem.why}`, isCertain: problem.isCertain }];
  });
  const gates = gatesIn(part).flatMap(({ argument, gate }) => {
    const minor = gateRemovedIn(gate, kubernetes);
    return minor === undefined
      ? []
      : [{ argument, message: `the feature gate ${gate}: Kubernetes ${minor} and later do not know it` }];
  });
  const own = component === 'kubelet' ? [...labelProblems(args['node-labels']), ...settingProblems(config, talos)] : [];

  return [...argumentProblems, ...gates, ...apiProblems(args['runtime-config'] ?? [], kubernetes), ...own];
}

/** The host folders that Talos mounts into the static pods by itself (k8s/internal/k8stemplates). */
const MOUNTED_BY_TALOS = ['/var/log/audit/kube', '/var/run/kubernetes'];

/** A static pod sees a file of the host only through `extraVolumes`. */
function unseenFiles(component: KubernetesComponent, config: EffectiveConfig): readonly ComponentProblem[] {
  if (component === 'kubelet') return [];
  return Object.entries(config.kubernetes.parts[component].args).flatMap(([argument, [path = ''] = []]) => {
    if (!/-(file|config|kubeconfig)$/.test(argument) || !/^\/(var|etc\/kubernetes)\//.test(path)) return [];

    const mounts = (config.documents?.() ?? []).flatMap((one) => listAt(one, 'cluster', component, 'extraVolumes'));
    const folders = [...MOUNTED_BY_TALOS, ...mounts.flatMap((mount) => textAt(mount, 'mountPath') ?? [])];
    if (folders.some((folder) => `${path}/`.startsWith(folder.replace(/\/?$/, '/')))) return [];

    return {
      argument,
      message: `the argument \`${argument}\`: its pod does not see ${path}`,
      hint: `Mount the file with \`cluster.${component}.extraVolumes\`. The documents of Talos 1.14 have no such mounts.`,
      isCertain: false,
    };
  });
}

function apiProblems(values: readonly string[], kubernetes: string): readonly ComponentProblem[] {
  return values.flatMap(runtimeConfigVersions).flatMap((name) => {
    const minor = apiRemovedIn(name, kubernetes);
    const message = `${name} in \`runtime-config\`: Kubernetes ${minor} and later do not know it`;
    return minor === undefined ? [] : [{ argument: 'runtime-config', message }];
  });
}

function settingProblems(config: EffectiveComponent['config'], talos: string): readonly ComponentProblem[] {
  return Object.entries(config).flatMap(([key, value]) => {
    const why = kubeletConfigProblem(key, value, talos);
    return why === undefined ? [] : [{ argument: key, message: `\`${key}\` in its configuration: ${why}` }];
  });
}

/** Mirrors the kubelet's `ValidateKubeletFlags`. A leading `!` does not remove a label; it becomes part of the name. */
function labelProblems(lists: readonly string[] = []): readonly ComponentProblem[] {
  const labels = lists.flatMap((list) => list.split(',')).map((label) => label.split('=')[0]?.trim() ?? '');
  return labels.filter(isRefusedToKubelets).map((label) => {
    const removalHint = label.startsWith('!')
      ? `; \`machine: {nodeLabels: {${label.slice(1)}: {$patch: delete}}}\` removes a label`
      : '';
    return {
      argument: 'node-labels',
      message: `the label ${label} in \`node-labels\`: a kubelet may not set it${removalHint}`,
    };
  });
}

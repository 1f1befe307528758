/** Reads the Kubernetes components on a node: configured image, running image and flags. Only flag names are kept, since values may be secret. */
import { runtimeConfigVersions } from '../../catalog/kubernetes-apis.ts';
import type { ComponentFlags } from '../../catalog/kubernetes-upgrade.ts';
import { fieldsOf, listField, textField, type Fields } from '../../base/record.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import type { FactReaders, FactSource } from './fact-reader.ts';
import { read, unread } from './observation.ts';
import { KUBELET_SPEC, readStaticPods, type STATIC_POD_COMPONENTS } from './static-pods.ts';

export { STATIC_POD_COMPONENTS } from './static-pods.ts';
export type KubernetesComponentName = (typeof STATIC_POD_COMPONENTS)[number] | 'kubelet' | 'kube-proxy';

export interface KubernetesComponentState {
  readonly name: KubernetesComponentName;
  readonly wantedImage: string;
  /** Set only for static pods. The kubelet's version comes from its Node, and kube-proxy follows its DaemonSet. */
  readonly runningImage?: string;
  readonly isReady?: boolean;
  /** This says why the container is waiting. */
  readonly why?: string;
  readonly flags?: ComponentFlags;
}

export const kubernetesPartsFact: FactReaders<'kubernetesParts'> = {
  async kubernetesParts(source) {
    const { session, mode, options } = source;
    if (mode === 'maintenance') return unread('in maintenance there is no Kubernetes');

    const statics = readStaticPodStates(source);
    const components = await Promise.all([
      statics,
      readKubeletState(session, options),
      // Only control planes have the kube-proxy config.
      statics.then((found) => (found.length === 0 ? [] : readKubeProxyState(session, options))),
    ]);

    return read(components.flat(), 'StaticPods, StaticPodStatuses, KubeletSpecs, BootstrapManifestsConfigs');
  },
};

const COMPONENTS = {
  'kube-apiserver': 'apiServer',
  'kube-controller-manager': 'controllerManager',
  'kube-scheduler': 'scheduler',
} as const;

async function readStaticPodStates(source: FactSource): Promise<readonly KubernetesComponentState[]> {
  return (await readStaticPods(source)).map(({ name, wanted, status }) => {
    const container = fieldsOf(listField(fieldsOf(fieldsOf(wanted.spec)['spec']), 'containers')[0]);
    const why = status?.waiting[0];

    return {
      name,
      wantedImage: textField(container, 'image') ?? '',
      runningImage: status?.image,
      isReady: status?.isReady === true,
      why,
      flags: parseComponentFlags(COMPONENTS[name], [
        ...listField(container, 'command'),
        ...listField(container, 'args'),
      ]),
    };
  });
}

async function readKubeletState(
  session: TalosNodeSession,
  options: CallOptions,
): Promise<readonly KubernetesComponentState[]> {
  const spec = fieldsOf((await session.getResource(KUBELET_SPEC, options))?.spec);
  const wantedImage = textField(spec, 'image');
  if (wantedImage === undefined) return [];

  const config: Fields = fieldsOf(spec['config']);
  const flags = parseComponentFlags('kubelet', listField(spec, 'args'));
  const gates = [...flags.gates, ...Object.keys(fieldsOf(config['featureGates']))];
  return [{ name: 'kubelet', wantedImage, flags: { ...flags, gates } }];
}

const MANIFESTS_CONFIG = {
  namespace: 'controlplane',
  type: 'BootstrapManifestsConfigs.kubernetes.talos.dev',
  id: 'manifests',
} as const;

async function readKubeProxyState(
  session: TalosNodeSession,
  options: CallOptions,
): Promise<readonly KubernetesComponentState[]> {
  const spec = fieldsOf((await session.getResource(MANIFESTS_CONFIG, options))?.spec);
  const wantedImage = textField(spec, 'proxyImage');
  return spec['proxyEnabled'] !== true || wantedImage === undefined ? [] : [{ name: 'kube-proxy', wantedImage }];
}

/** Extracts a component's flags from its command line, in which a flag may be repeated. */
function parseComponentFlags(component: ComponentFlags['component'], command: readonly unknown[]): ComponentFlags {
  const args = command.map(String).flatMap((text) => {
    const [, name, value = ''] = /^--([^=]+)(?:=(.*))?$/s.exec(text) ?? [];
    return name === undefined ? [] : [{ name, value }];
  });
  const listed = (name: string): readonly string[] =>
    args.filter((arg) => arg.name === name).flatMap(({ value }) => value.split(','));
  const apiVersions = listed('runtime-config').flatMap(runtimeConfigVersions);

  return {
    component,
    flags: [...new Set(args.map(({ name }) => name))],
    gates: listed('feature-gates').map((gate) => gate.split('=')[0] ?? gate),
    admissionPlugins: listed('enable-admission-plugins'),
    apiVersions: apiVersions.length === 0 ? undefined : apiVersions,
  };
}

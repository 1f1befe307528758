/** Kubernetes components exit at startup if given an argument, API version or feature gate that their version does not know. */
import { apiRemovedIn, runtimeConfigVersions } from '../../catalog/kubernetes-apis.ts';
import { argumentProblem, gateRemovedIn, type KubernetesComponent } from '../../catalog/kubernetes-arguments.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { componentImage, type Component } from './component-config.ts';
import { DEFAULT_TAG, type ConfigFacts } from './config.ts';
import { wrongValue } from './wrong-values.ts';

const NAMES: Readonly<Record<Component | 'kubelet', KubernetesComponent>> = {
  kubelet: 'kubelet',
  'kube-apiserver': 'apiServer',
  'kube-controller-manager': 'controllerManager',
  'kube-scheduler': 'scheduler',
};

/** The first minor that knows an API version. Only those that were tried on a real API server are listed. */
const FIRST_SERVED: Readonly<Record<string, string>> = { 'scheduling.k8s.io/v1alpha3': '1.37' };

/** The error that the component logs, or undefined if it starts. */
export function startProblem(facts: ConfigFacts, component: Component | 'kubelet'): string | undefined {
  const image = component === 'kubelet' ? facts.images.kubelet : componentImage(facts, component);
  const { extraArgs } = component === 'kubelet' ? facts.kubelet : facts.components[component];
  const version = versionOfImage(image);
  if (version === DEFAULT_TAG) return undefined;

  const argument = Object.keys(extraArgs).find(
    (name) => argumentProblem(NAMES[component], name, version)?.isCertain === true,
  );
  if (argument !== undefined) return `unknown flag: --${argument}`;

  const pods = extraArgs['max-pods'] ?? '0';
  if (component === 'kubelet' && !/^-?\d+$/.test(pods))
    return `invalid argument "${pods}" for "--max-pods" flag: strconv.ParseInt: parsing "${pods}": invalid syntax`;

  const ttl = extraArgs['event-ttl'] ?? '0';
  if (component === 'kube-apiserver' && !/^(0|([\d.]+([nuµm]?s|m|h))+)$/.test(ttl))
    return `invalid argument "${ttl}" for "--event-ttl" flag: time: invalid duration "${ttl}"`;

  const api = runtimeConfigVersions(extraArgs['runtime-config'] ?? '').find(
    (name) => apiRemovedIn(name, version) !== undefined || !isAtLeastMinor(version, FIRST_SERVED[name] ?? '1.0'),
  );
  if (api !== undefined) return `group version ${api} that has not been registered`;

  const gates = (extraArgs['feature-gates'] ?? '').split(',').map((text) => text.split('=')[0] ?? '');
  const gate = gates.find((name) => gateRemovedIn(name, version) !== undefined);
  return gate === undefined ? wrongValue(facts, component) : `unrecognized feature gate: ${gate}`;
}

/** Extracts `v1.36.3` from `ghcr.io/siderolabs/kubelet:v1.36.3-slim@sha256:…`. */
export function versionOfImage(image: string): string {
  const tag = /:([^/:@]+)(?:@.*)?$/.exec(image)?.[1] ?? DEFAULT_TAG;
  return tag.replace(/-(fat|slim)$/, '');
}

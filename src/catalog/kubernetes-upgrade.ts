/**
 * Kubernetes upgrade paths, and the settings that each minor removes. From siderolabs/go-kubernetes `kubernetes/upgrade/checks.go` and
 * Kubernetes' CHANGELOG files.
 */
import { apiRemovedIn, runtimeConfigVersions } from './kubernetes-apis.ts';
import { argumentProblem, gateRemovedIn, type KubernetesComponent } from './kubernetes-arguments.ts';
import { compareVersions, isAtLeastMinor, parseVersion, tagOf, tryParseVersion } from './version.ts';
import { recommendedKubernetes } from './versions.ts';

/** Kubernetes runs with kubelets that are up to three minors older (version skew policy). */
export const KUBELET_SKEW = 3;

/**
 * The next version on the upgrade path. API servers cannot skip a minor, and can downgrade only within one. Undefined if there is no path or
 * nothing to do.
 */
export function nextKubernetes(from: string, to: string): string | undefined {
  const start = parseVersion(from);
  const end = parseVersion(to);
  const distance = end.minor - start.minor;
  if (start.major !== end.major || distance < 0 || compareVersions(start, end) === 0) return undefined;
  return distance <= 1 ? tagOf(to) : recommendedKubernetes(`${start.major}.${start.minor + 1}`);
}

/** Extracts `v1.36.3` from `ghcr.io/siderolabs/kubelet:v1.36.3-slim@sha256:…`. Undefined if the tag is not a version. */
export function imageVersion(image: string): string | undefined {
  const tag = /:([^/:@]+)(?:@.*)?$/.exec(image)?.[1]?.replace(/-(fat|slim)$/, '');
  return tag === undefined || tryParseVersion(tag) === undefined ? undefined : tagOf(tag);
}

/** Retags an image with another version. Drops the digest, which would pin the old version. */
export function retagImage(image: string, version: string): string {
  const suffix = /-(fat|slim)(?:@.*)?$/.exec(image)?.[1];
  return `${image.replace(/@.*$/, '').replace(/:[^/:]+$/, '')}:${version}${suffix === undefined ? '' : `-${suffix}`}`;
}

/** The arguments that a component was started with. */
export interface ComponentFlags {
  readonly component: KubernetesComponent;
  /** Flag names, without leading dashes. */
  readonly flags: readonly string[];
  readonly gates: readonly string[];
  readonly admissionPlugins: readonly string[];
  /** The API versions listed in `--runtime-config`. */
  readonly apiVersions?: readonly string[];
}

/** The key of the kubelet's config file that has its feature gates. */
export const KUBELET_GATES = 'featureGates';

export interface RemovedSetting {
  /** Such as `the argument cloud-config`. */
  readonly text: string;
  /** The arguments, or the key of the kubelet's config, that can have it. */
  readonly names: readonly string[];
}

/** The component's settings that Kubernetes `to` has removed, and that would keep it from starting. */
export function removedSettings(
  { component, flags, gates, admissionPlugins, apiVersions = [] }: ComponentFlags,
  to: string,
): readonly RemovedSetting[] {
  const entries = (argument: string, all: readonly string[], text: (name: string) => string): RemovedSetting[] =>
    all
      .filter((name) => isRemovedEntry(argument, name, to))
      .map((name) => ({
        text: text(name),
        names: argument === 'feature-gates' && component === 'kubelet' ? [argument, KUBELET_GATES] : [argument],
      }));
  return [
    ...flags
      .filter((name) => isRemovedArgument(component, name, to))
      .map((name) => ({ text: `the argument ${name}`, names: [name] })),
    ...entries('feature-gates', gates, (name) => `the feature gate ${name}`),
    ...entries('runtime-config', apiVersions, (name) => `${name} in runtime-config`),
    ...entries('enable-admission-plugins', admissionPlugins, (name) => `the admission plugin ${name}`),
  ];
}

/** What Kubernetes `to` still accepts of an argument's value. Undefined if that is nothing. */
export function acceptedValue(
  component: KubernetesComponent,
  argument: string,
  value: string,
  to: string,
): string | undefined {
  if (isRemovedArgument(component, argument, to)) return undefined;
  const kept = value.split(',').filter((entry) => !isRemovedEntry(argument, entry.split('=')[0]?.trim() ?? '', to));
  return kept.length === 0 ? undefined : kept.join(',');
}

function isRemovedEntry(argument: string, name: string, to: string): boolean {
  if (argument === 'feature-gates') return gateRemovedIn(name, to) !== undefined;
  if (argument === 'runtime-config')
    return runtimeConfigVersions(name).some((version) => apiRemovedIn(version, to) !== undefined);
  return argument === 'enable-admission-plugins' && name === 'SecurityContextDeny' && isAtLeastMinor(to, '1.30');
}

/** True if Kubernetes `to` has removed the argument. Ignores arguments that Talos reserves, because Talos updates those itself. */
function isRemovedArgument(component: KubernetesComponent, name: string, to: string): boolean {
  return argumentProblem(component, name, to)?.isRemoval === true;
}

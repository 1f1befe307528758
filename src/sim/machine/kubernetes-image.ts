/** Checks a config's Kubernetes images against the version range that the running Talos supports (`ValidateKubernetesImageTag`). */
import { compareVersions, minorOf } from '../../catalog/version.ts';
import { kubernetesRange } from '../../catalog/versions.ts';
import { DEFAULT_TAG, type ConfigFacts } from './config.ts';

export function kubernetesImageErrors({ role, images }: ConfigFacts, talos: string): readonly string[] {
  const components = [
    ['kubelet', images.kubelet],
    ...(role === 'controlplane'
      ? [
          ['kube-apiserver', images.apiServer],
          ['kube-controller-manager', images.controllerManager],
          ['kube-scheduler', images.scheduler],
        ]
      : []),
  ] as const;
  return components.flatMap(([name, image = '']) => {
    const problem = imageError(image, talos);
    return problem === undefined ? [] : [`${name} image is not valid: ${problem}`];
  });
}

function imageError(image: string, talos: string): string | undefined {
  if (image.endsWith(`:${DEFAULT_TAG}`)) return undefined;

  const start = image.lastIndexOf(':v');
  if (start === -1)
    return `failed to parse Kubernetes version from image reference "${image}": invalid image reference: "${image}"`;

  const tag = image.slice(start + 2).split('@')[0] ?? '';
  if (!/^\d+(\.\d+){0,2}([-+].+)?$/.test(tag))
    return `failed to parse Kubernetes version from image reference "${image}"`;

  return rangeError(tag, talos);
}

function rangeError(version: string, talos: string): string | undefined {
  const { oldest, newest } = kubernetesRange(talos);
  const minor = minorOf(version);
  const fault = compareVersions(minor, oldest) < 0 ? 'old' : compareVersions(minor, newest) > 0 ? 'new' : undefined;
  if (fault === undefined) return undefined;
  return `version of Kubernetes ${version} is too ${fault} to be used with Talos ${talos.replace(/^v/, '')}`;
}

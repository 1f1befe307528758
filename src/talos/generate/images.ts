/** The images of Kubernetes components. Before Talos 1.14 the version may be empty, and the images are then omitted. */
import type { Generation } from './input.ts';

export function kubeletImage({ kubernetes }: Pick<Generation, 'kubernetes'>): string | undefined {
  return kubernetes === '' ? undefined : `ghcr.io/siderolabs/kubelet:v${kubernetes}`;
}

export function componentImage(name: string, { kubernetes }: Generation): string | undefined {
  return kubernetes === '' ? undefined : `registry.k8s.io/${name}:v${kubernetes}`;
}

/** Resource requests of pods, as Kubernetes writes them: `250m`, `1.5`, `512Mi`, `1G`. */
import type { Pod } from '../kinds/pods.ts';

export interface Requests {
  /** Cores. */
  readonly cpu: number;
  /** Bytes. */
  readonly memory: number;
}

const UNITS: Readonly<Record<string, number>> = {
  n: 1e-9,
  u: 1e-6,
  m: 1e-3,
  '': 1,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  P: 1e15,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
  Pi: 2 ** 50,
};

/** Returns 0 for an invalid quantity. */
export function quantity(written: string | undefined): number {
  const [, digits = '0', unit = ''] = /^([+-]?[\d.]+(?:[eE][+-]?\d+)?)([a-zA-Z]*)$/.exec(written ?? '') ?? [];
  return Number(digits) * (UNITS[unit] ?? 0);
}

/** The pod's effective requests: the sum over containers and sidecars, or the largest init container if that is more. */
export function requestsOf({ containers, initContainers, overhead }: Pod['spec']): Requests {
  const sidecars = initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always');
  const sumOf = (resource: string): number => {
    const asked = ({ resources }: (typeof containers)[number]): number => quantity(resources.requests[resource]);
    const running = [...containers, ...sidecars].reduce((sum, container) => sum + asked(container), 0);

    return Math.max(running, ...initContainers.map(asked)) + quantity(overhead[resource]);
  };

  return { cpu: sumOf('cpu'), memory: sumOf('memory') };
}

/** Resource requests of pods, as Kubernetes writes them: `250m`, `1.5`, `512Mi`, `1G`. */
import { map, objects, text } from '../objects.ts';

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
export function requestsOf(podSpec: Readonly<Record<string, unknown>>): Requests {
  const sumOf = (resource: string): number => {
    const asked = (container: Readonly<Record<string, unknown>>): number =>
      quantity(text(map(map(container, 'resources'), 'requests'), resource));
    const inits = objects(podSpec['initContainers']);
    const lasting = inits.filter((container) => container['restartPolicy'] === 'Always');
    const running = [...objects(podSpec['containers']), ...lasting].reduce(
      (sum, container) => sum + asked(container),
      0,
    );

    return Math.max(running, ...inits.map(asked)) + quantity(text(map(podSpec, 'overhead'), resource));
  };
  return { cpu: sumOf('cpu'), memory: sumOf('memory') };
}

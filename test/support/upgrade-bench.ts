/** Runs and plans over the small world, whose nodes run one image and are to run another. */
import { createVirtualClock, type VirtualClock } from '../../src/sim/virtual-clock.ts';
import type { WantedImage } from '../../src/images/drift.ts';
import { createEmitter } from '../../src/lifecycle/core/engine/event-emitter.ts';
import type { RunEvent } from '../../src/lifecycle/core/engine/event.ts';
import type { Plan } from '../../src/lifecycle/core/plan/plan.ts';
import type { Cluster } from '../../src/spec/model.ts';
import { installConfig } from './install-config.ts';
import { smallImage, SmallWorld } from './small-world.ts';
import type { RunDeps, RunRequest, RunResult } from '../../src/lifecycle/core/runner/operation.ts';
import { readOperation } from '../../src/lifecycle/core/runner/reading.ts';
import { converge } from '../../src/lifecycle/apply/converge-operation.ts';
import { runOperation } from '../../src/lifecycle/core/runner/runner.ts';

export const OLD = smallImage('a');
export const NEW = smallImage('b');

export interface Bench {
  readonly cluster: Cluster;
  readonly clock: VirtualClock;
  readonly world: SmallWorld;
  readonly events: RunEvent[];
  /** Changed by tests. */
  image: WantedImage;
  confirmed: readonly string[];
  onLook: () => void;
}

export function bench(cluster: Cluster, image = NEW): Bench {
  const clock = createVirtualClock({ idleTurns: 1 });
  const world = new SmallWorld(cluster, clock);
  world.grow(OLD);
  return { cluster, clock, world, events: [], image, confirmed: [], onLook: () => undefined };
}

export function partsOf(on: Bench): RunDeps {
  return {
    cluster: on.cluster,
    rendered: new Map(on.cluster.nodes.map((node) => [node.name, { config: installConfig(node) }])),
    images: new Map(on.cluster.nodes.map((node) => [node.name, on.image])),
    observer: {
      observe(request, signal) {
        on.onLook();
        return on.world.observe(request, signal);
      },
    },
    ...on.world.parts(on.confirmed),
    clock: on.clock,
    emit: createEmitter('run', on.clock, [(event) => on.events.push(event)]),
    parallel: 16,
    verify: async () => [],
    assess: async () => ({ conditions: [], causes: [] }),
  };
}

export function run(
  on: Bench,
  request: RunRequest & { readonly nodes?: ReadonlySet<string> } = {},
  signal = new AbortController().signal,
): Promise<RunResult> {
  return on.clock.run(runOperation(partsOf(on), converge(request), { command: 'ichor apply', ...request }, signal));
}

/** The small cluster's nodes have no gateway, and no run has recorded that warning as known. */
export async function planOf(on: Bench): Promise<Plan> {
  const { plan } = await on.clock.run(readOperation(partsOf(on), converge(), new AbortController().signal));

  return { ...plan, findings: plan.findings.filter(({ rule }) => rule !== 'no-default-route') };
}

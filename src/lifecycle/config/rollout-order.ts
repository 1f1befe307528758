/** Orders the nodes' config changes that need no reboot. */
import { rolloutGroupsOf } from '../../observe/facts/node-turns.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { plannedStepIds, type Draft } from '../core/step/draft.ts';

/** Remembers the changes that are planned so far, and says which of them the next node waits for. */
export class RolloutOrder {
  readonly #draft: Draft;
  readonly #canary: string | undefined;
  readonly #waveOf: (node: string) => number;
  readonly #stepsByWave = new Map<number, readonly string[]>();
  /** The latest change for which every later node waits. */
  #lastSolitaryStep: string | undefined;

  constructor(draft: Draft) {
    const { cluster, observation } = draft.input;

    this.#draft = draft;
    this.#canary = cluster.limits.canary;
    this.#waveOf = rolloutGroupsOf(cluster, observation);
  }

  /** A node waits for the last solitary change, or without one for the canary to be Ready. It also waits for the whole wave before its own. */
  predecessors({ name }: NodeSpec, serviceWaits: readonly string[]): readonly string[] {
    const canaryReady = this.#canary === undefined || name === this.#canary ? [] : [`node-ready/${this.#canary}`];
    const leader = this.#lastSolitaryStep === undefined ? canaryReady : [this.#lastSolitaryStep];
    const earlierWave = [...this.#stepsByWave].findLast(([wave]) => wave < this.#waveOf(name))?.[1] ?? [];

    return [...new Set([...plannedStepIds(this.#draft, [...leader, ...serviceWaits]), ...earlierWave])];
  }

  /** The change of a control plane or of the canary is always solitary. */
  add({ name, role }: NodeSpec, { goesAlone }: { readonly goesAlone: boolean }): void {
    const id = `change-config/${name}`;
    const wave = this.#waveOf(name);

    this.#stepsByWave.set(wave, [...(this.#stepsByWave.get(wave) ?? []), id]);
    if (goesAlone || role === 'controlplane' || name === this.#canary) this.#lastSolitaryStep = id;
  }
}

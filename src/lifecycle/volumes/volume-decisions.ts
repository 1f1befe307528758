/** Gives each declared volume of a running node one decision. `plan-volumes.ts` turns the decisions into steps. */
import type { Finding } from '../../spec/finding.ts';
import { waitingFinding, waitingForGrowth } from './growth.ts';
import {
  ambiguousDiskFinding,
  noDiskFinding,
  noRoomFinding,
  placeVolumes,
  planErasures,
  withoutDisk,
} from './new-volumes.ts';
import type { VolumeNeed } from './volume-needs.ts';
import type { VolumeWork } from './volume-work.ts';

type VolumeDecision =
  /** The volume exists and can stay, or is new and has room. */
  | { readonly kind: 'provide' }
  /** The volume must be erased to match its declaration. */
  | { readonly kind: 'recreate' }
  /** The new volume does not fit yet, but may fit once others are recreated. */
  | { readonly kind: 'await-space' }
  /** The volume could take the space into which the volume `growing` is to grow. */
  | { readonly kind: 'await-growth'; readonly growing: string }
  | { readonly kind: Refusal; readonly why: string };

type Refusal = 'no-disk' | 'ambiguous-disk' | 'no-room';
type DecisionKind = VolumeDecision['kind'];

export const REFUSALS: readonly Refusal[] = ['no-disk', 'ambiguous-disk', 'no-room'];

const REFUSAL_FINDINGS = { 'no-disk': noDiskFinding, 'ambiguous-disk': ambiguousDiskFinding, 'no-room': noRoomFinding };

export class VolumeDecisions {
  readonly #work: VolumeWork;
  readonly #decisions = new Map<VolumeNeed, VolumeDecision>();

  /** Also plans the erasure of used disks for new volumes, and reserves the space of those that fit. */
  constructor(work: VolumeWork, needs: readonly VolumeNeed[]) {
    this.#work = work;

    const waiting = waitingForGrowth(needs);
    for (const need of needs) {
      const growing = waiting.get(need);
      const kind = need.change?.kind === 'destroys' ? 'recreate' : 'provide';
      this.#decisions.set(need, growing === undefined ? { kind } : { kind: 'await-growth', growing });
    }

    const missing = this.with('provide').filter(({ present }) => present?.location === undefined);
    const diskless = withoutDisk(work, missing);
    const ambiguous = planErasures(work, missing);
    const placeable = missing.filter((need) => !ambiguous.has(need));
    for (const need of placeVolumes(work, placeable).keys()) this.#decisions.set(need, { kind: 'await-space' });

    this.#refuse('ambiguous-disk', ambiguous);
    this.#refuse('no-disk', diskless);
  }

  get all(): readonly VolumeNeed[] {
    return [...this.#decisions.keys()];
  }

  /** Returns the volumes that have one of these decisions, in the order of their declarations. */
  with(...kinds: readonly DecisionKind[]): readonly VolumeNeed[] {
    return [...this.#decisions].flatMap(([need, { kind }]) => (kinds.includes(kind) ? need : []));
  }

  /** Returns the volumes that have none of these decisions. */
  without(...kinds: readonly DecisionKind[]): readonly VolumeNeed[] {
    return [...this.#decisions].flatMap(([need, { kind }]) => (kinds.includes(kind) ? [] : need));
  }

  /** Call this after the recreations are planned. Returns the waiting volumes that fit now, and refuses the others. */
  placeInFreedSpace(): readonly VolumeNeed[] {
    this.#refuse('no-room', placeVolumes(this.#work, this.with('await-space')));

    const placed = this.with('await-space');
    for (const need of placed) this.#decisions.set(need, { kind: 'provide' });

    return placed;
  }

  /** Returns a finding for each volume that has one of these decisions, grouped in the order of `kinds`. */
  findings(...kinds: readonly (Refusal | 'await-growth')[]): readonly Finding[] {
    return kinds.flatMap((kind) =>
      [...this.#decisions].flatMap(([need, decision]) => {
        if (decision.kind !== kind) return [];

        return decision.kind === 'await-growth'
          ? waitingFinding(this.#work, need, decision.growing)
          : REFUSAL_FINDINGS[decision.kind](this.#work, need, decision.why);
      }),
    );
  }

  #refuse(kind: Refusal, reasons: ReadonlyMap<VolumeNeed, string>): void {
    for (const [need, why] of reasons) this.#decisions.set(need, { kind, why });
  }
}

/**
 * Finds the safeguards of an approved plan that a later plan has lost. Plans are made from reads, and a plan that could not read the PVCs
 * has no backup of them either (docs/design/33-approval-bounds-the-run.md).
 */
import { IchorError } from '../../../base/errors.ts';
import { nodeIn } from '../../../observe/facts/observation.ts';
import { saveVolumes } from '../precautions/save-volumes.ts';
import { claimsErasedBy, erasedClaimsOf } from '../step/save-claims.ts';
import { kindOf, onlyWaits, traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Reading } from './operation.ts';

export type Safeguard = {
  /** The step that carries it out. */
  readonly by: Step;
  /** The ids of the steps that must not run without it. */
  readonly protects: readonly string[];
} & (
  | { readonly kind: 'pvc-backup' | 'pvc-restore'; readonly claim: string }
  /** A step of its own: a backup of etcd, a hold on workloads, the gates or a pod test. */
  | { readonly kind: 'precaution' }
);

export function safeguardsOf(steps: readonly Step[]): readonly Safeguard[] {
  const changes = steps.filter((step) => !onlyWaits(step) && !isSafeguardStep(step));
  const [saver] = saveVolumes.among(steps);

  return steps.flatMap((step): readonly Safeguard[] => {
    const backups = erasedClaimsOf(step)
      .filter(({ backup }) => backup === 'first')
      .map(({ claim }) => ({ kind: 'pvc-backup', claim, by: saver ?? step, protects: [step.id] }) as const);
    const restores = (traitsOf(step).restoresClaims ?? []).map(
      (claim) => ({ kind: 'pvc-restore', claim, by: step, protects: changes.map(({ id }) => id) }) as const,
    );
    const protects = isSafeguardStep(step) ? changes.filter(({ waitsFor }) => waitsFor.includes(step.id)) : [];
    const own =
      protects.length === 0 ? [] : [{ kind: 'precaution', by: step, protects: protects.map(({ id }) => id) } as const];

    return [...backups, ...restores, ...own];
  });
}

function isSafeguardStep(step: Step): boolean {
  const { isPrecaution, holdsWorkloads, restoresClaims } = traitsOf(step);

  return isPrecaution === true || holdsWorkloads === true || restoresClaims !== undefined;
}

/** A safeguard may go together with the steps that it protects, or if the later plan has read that its subject is gone. */
export function lostSafeguards(open: readonly Safeguard[], later: Reading): readonly Safeguard[] {
  const kept = new Set(safeguardsOf(later.plan.steps).map(keyOf));
  const ids = new Set(later.plan.steps.map(({ id }) => id));

  return open.filter((safeguard) => {
    const isKept = safeguard.kind === 'precaution' ? ids.has(safeguard.by.id) : kept.has(keyOf(safeguard));
    const exposed = later.plan.steps.filter(({ id }) => safeguard.protects.includes(id));

    return !isKept && exposed.length > 0 && !isSubjectGone(safeguard, exposed, later);
  });
}

function keyOf(safeguard: Safeguard): string {
  return `${safeguard.kind} ${safeguard.kind === 'precaution' ? safeguard.by.id : safeguard.claim}`;
}

function isSubjectGone(safeguard: Safeguard, exposed: readonly Step[], { input, plan }: Reading): boolean {
  const { observation } = input;
  if (observation.kubernetes.kind === 'unread' || plan.findings.some(({ rule }) => rule === 'volumes-unread'))
    return false;
  if (safeguard.kind !== 'precaution') return !exposed.some((step) => claimsErasedBy(step).includes(safeguard.claim));

  return exposed.every(({ node }) => node === undefined || nodeIn(observation, node)?.reached.kind !== 'unreachable');
}

/** `doneSoFar` is a sentence about the run's earlier rounds. */
export function lostSafeguardsError(
  lost: readonly Safeguard[],
  { input, plan }: Reading,
  doneSoFar: string,
): IchorError {
  const { kubernetes } = input.observation;
  const unread = plan.findings.find(({ rule }) => rule === 'volumes-unread')?.message;
  const why = kubernetes.kind === 'unread' ? kubernetes.why : (unread ?? 'the cluster has changed');

  return new IchorError(
    'world-moved',
    `the run stopped because it can no longer ${lost.map(safeguardText).join(', or ')}, as the approved plan promised: ${why}`,
    { hint: `${doneSoFar} Run the same command again, and read the new plan before you approve it.` },
  );
}

function safeguardText(safeguard: Safeguard): string {
  switch (safeguard.kind) {
    case 'pvc-backup':
      return `back up the PVC ${safeguard.claim}`;
    case 'pvc-restore':
      return `restore the PVC ${safeguard.claim}`;
    case 'precaution':
      return kindOf(safeguard.by).describe(safeguard.by);
  }
}

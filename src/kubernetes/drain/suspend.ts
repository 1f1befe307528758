/**
 * Suspends a PodDisruptionBudget while a node is down. The budget is not deleted: one call relaxes it and saves its original limits in an
 * annotation, so any later run can restore them.
 */
import { isRecord } from '../../base/record.ts';
import { changeObject, type ObjectChange } from '../change-object.ts';
import { map } from '../objects.ts';
import type { KubernetesCallOptions, LiveObject, NamespacedName, ObjectServer } from '../port.ts';
import { RECORDS } from '../records.ts';

const SUSPENDED = RECORDS.suspended.name;
const SUSPENDED_BY = RECORDS.suspendedBy.name;
/** The fields that limit evictions. The selector is never changed. */
const TERMS = ['minAvailable', 'maxUnavailable', 'unhealthyPodEvictionPolicy'] as const;

const budgetAddress = (place: NamespacedName) => ({
  apiVersion: 'policy/v1',
  plural: 'poddisruptionbudgets',
  ...place,
});

/** Undefined when there is no such budget. */
export function findBudget(
  objects: ObjectServer,
  place: NamespacedName,
  options: KubernetesCallOptions,
): Promise<LiveObject | undefined> {
  return objects.get(budgetAddress(place), options);
}

/** Relaxes the budget so that it allows every eviction, and saves its limits. Does nothing if the budget is already suspended. */
export async function suspendBudget(
  objects: ObjectServer,
  place: NamespacedName,
  holder: string,
  options: KubernetesCallOptions,
): Promise<void> {
  const suspended = (budget: LiveObject): ObjectChange | undefined => {
    if (savedLimits(budget) !== undefined) return undefined;

    const spec = map(budget, 'spec');
    const terms = Object.fromEntries(TERMS.map((name) => [name, spec[name] ?? null]));

    return {
      annotations: { [SUSPENDED]: JSON.stringify(terms), [SUSPENDED_BY]: holder },
      spec: { minAvailable: 0, maxUnavailable: null, unhealthyPodEvictionPolicy: 'AlwaysAllow' },
    };
  };
  await changeObject(objects, budgetAddress(place), suspended, options);
}

/** Restores the saved limits. A deletion or edit made in the meantime is respected. */
export async function resumeBudget(
  objects: ObjectServer,
  place: NamespacedName,
  options: KubernetesCallOptions,
): Promise<void> {
  const resumed = (budget: LiveObject): ObjectChange | undefined => {
    const terms = savedLimits(budget);
    if (terms === undefined) return undefined;

    const { minAvailable, maxUnavailable, unhealthyPodEvictionPolicy } = terms;
    const now = map(budget, 'spec');
    const spec = {
      ...(now['minAvailable'] === 0 && { minAvailable, maxUnavailable }),
      ...(now['unhealthyPodEvictionPolicy'] === 'AlwaysAllow' && { unhealthyPodEvictionPolicy }),
    };

    return { annotations: { [SUSPENDED]: null, [SUSPENDED_BY]: null }, spec };
  };
  await changeObject(objects, budgetAddress(place), resumed, options);
}

export interface SuspendedBudget extends NamespacedName {
  /** The run that suspended the budget. */
  readonly by: string;
}

export async function suspendedBudgets(
  objects: ObjectServer,
  options: KubernetesCallOptions,
): Promise<readonly SuspendedBudget[]> {
  const budgets = await objects.list({ apiVersion: 'policy/v1', plural: 'poddisruptionbudgets' }, options);
  return budgets.flatMap((budget) => {
    const { namespace = 'default', name, annotations = {} } = budget.metadata;
    return savedLimits(budget) === undefined ? [] : { namespace, name, by: annotations[SUSPENDED_BY] ?? 'somebody' };
  });
}

/** The saved limits as a merge patch, in which null removes a key. Undefined if the budget has none that could be restored. */
function savedLimits({ metadata }: LiveObject): Readonly<Record<string, unknown>> | undefined {
  const saved = metadata.annotations?.[SUSPENDED];
  if (saved === undefined) return undefined;

  try {
    const terms: unknown = JSON.parse(saved);
    return isRecord(terms) ? Object.fromEntries(TERMS.map((name) => [name, terms[name] ?? null])) : undefined;
  } catch {
    return undefined;
  }
}

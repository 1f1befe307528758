import type { Detection, Rule } from '../../rule.ts';
import { conditional, cure, inspect, type Remedy } from '../../remedy.ts';
import type { Condition } from '../../condition.ts';
import { counted } from '../../../base/plural.ts';
import { fetchRemedy } from '../../fetch-advice.ts';
import { terminateArguments } from '../../../kubernetes/addons/argo-status.ts';

const TITLE = 'GitOps is not in sync';
/** A webhook that is down fails every object at once. */
const MAX_CAUSES = 5;

export const gitopsNotInSync: Rule = {
  id: 'gitops-not-in-sync',
  component: 'workloads',
  reads: ['observation'],
  title: TITLE,
  why: 'An Argo CD or Flux object reports an error, or has not finished in 30 minutes. Changes in Git are not applied to it meanwhile.',
  remedy: [
    inspect('ichor status --evidence'),
    ' lists every object with its reason. Correct the first one in Git, and push.',
  ],
  severity: 'warning',
  find({ conditions }): readonly Detection[] {
    if (!conditions.some(({ name, state }) => name === 'gitops' && state === 'waiting')) return [];

    const faults = syncFaults(conditions);
    const own = faults.slice(0, faults.length > MAX_CAUSES ? MAX_CAUSES - 1 : MAX_CAUSES);
    const rest = faults.slice(own.length);
    const more = {
      evidence: rest.map(({ line }) => line),
      summary: () => `${TITLE}: ${rest.length} more objects fail`,
    };

    return [
      ...own.map(({ subject, line, remedy }) => ({ subject, remedy, evidence: [line] })),
      ...(rest.length > 0 ? [more] : []),
    ];
  },
};

export interface SyncFault {
  /** The failed object. */
  readonly subject: string;
  /** The object, its reason, and how many others wait for it. */
  readonly line: string;
  readonly remedy: Remedy;
}

/** Every failed object of Flux and Argo CD. Of those that fail on the same login, the first stands for all. */
export function syncFaults(conditions: readonly Condition[]): readonly SyncFault[] {
  const all = conditions.flatMap(({ unsynced = [] }) => unsynced);
  const failed = all.filter(({ state }) => state === 'failed');
  const alike = (text: string): readonly string[] =>
    failed.filter(({ advice }) => advice?.text === text).map(({ object }) => object);

  return failed
    .filter(({ object, advice }) => advice === undefined || alike(advice.text)[0] === object)
    .map(({ object, why, advice, retriesOlderRevision }): SyncFault => {
      const group = advice === undefined ? [object] : alike(advice.text);
      const blocked = group.length - 1 + all.filter(({ blockedBy = '' }) => group.includes(blockedBy)).length;
      const line = `${object}: ${why}${blocked === 0 ? '' : ` (this blocks ${counted(blocked, 'other object')})`}`;
      if (advice !== undefined)
        return {
          subject: object,
          line,
          remedy: [...fetchRemedy(advice), ' Then run ', conditional('ichor apply'), '.'],
        };

      const [kind = '', namespace = '', name = ''] = object.split(/[ /]/);
      if (retriesOlderRevision === true)
        return {
          subject: object,
          line,
          remedy: [
            cure('kubectl', ...terminateArguments(namespace, name)),
            ' ends that sync, so that Argo CD can sync the newest revision. With a negative `retry.limit`, the sync retries forever. If the newest revision has the same fault, push the correction first.',
          ],
        };

      // Other projects have a kind Application too.
      const resource = kind === 'Application' ? 'applications.argoproj.io' : kind.toLowerCase();
      return {
        subject: object,
        line,
        remedy: [
          inspect('kubectl -n', namespace, 'describe', `${resource}/${name}`),
          ' shows its conditions and events. Correct the reported error, or revert the commit that broke it, and push.',
        ],
      };
    });
}

/** Runs a watch as one of several replicas that divide clusters through a shared store. */
import type { Division, DivisionOptions, Store } from '../../store/port.ts';
import type { Ownership } from './extension-points.ts';
import type { Watch } from './watch.ts';

export interface Replica {
  /** Undefined if the store is not shared, in which case this watch owns all clusters. */
  readonly ownership: Ownership | undefined;
  isStoreDown(): boolean;
  /** Runs the watch, and hands its clusters over when all its work has stopped. */
  run(watch: Pick<Watch, 'run' | 'states' | 'isActing'>): Promise<void>;
}

export function createReplica(store: Store, reportProblem: DivisionOptions['onProblem']): Replica {
  if (store.divide === undefined)
    return { ownership: undefined, isStoreDown: () => false, run: (watch) => watch.run() };

  let division: Division | undefined;
  let isAway = false;
  const onProblem = (why: string | undefined): void => {
    isAway = why !== undefined;
    reportProblem(why);
  };

  return {
    isStoreDown: () => isAway,
    ownership: { follow: (clusters) => division?.follow(clusters), claim: (cluster) => division?.claim(cluster) },
    async run(watch) {
      const clusters = watch.states().map(({ name }) => name);
      division = await store.divide?.({ clusters, isBusyWith: (cluster) => watch.isActing(cluster), onProblem });

      try {
        await watch.run();
      } finally {
        await division?.close();
      }
    },
  };
}

/** Raises alerts for the clusters that this replica owns. */
import { problemsOf } from '../../app/watch/problems.ts';
import type { ClusterState, Problem } from '../../app/watch/state.ts';
import type { Watch } from '../../app/watch/watch.ts';
import { ClusterAlerts, type AlertOptions } from './cluster-alerts.ts';

type AlertSource = Pick<Watch, 'subscribe' | 'states' | 'sourceError'>;

export interface Alerting {
  /** False while an alert waits for a webhook that has failed. */
  isDelivering(): boolean;
  /** Stops alerting. */
  end(): Promise<void>;
}

export function raiseAlerts(watch: AlertSource, options: AlertOptions): Alerting {
  const alertsByCluster = new Map<string, ClusterAlerts>();
  const running = new Map<ClusterAlerts, string>();
  const open = (name: string): ClusterAlerts => {
    // Stop the old instance if the cluster was removed and added again.
    for (const [other, cluster] of running) if (cluster === name) other.stop();
    const alerts = new ClusterAlerts(options, name);
    alertsByCluster.set(name, alerts);
    running.set(alerts, name);
    void alerts.ended.then(() => running.delete(alerts));

    return alerts;
  };
  const unsubscribe = watch.subscribe((event) => {
    if (event.kind === 'note' || event.kind === 'source') return;

    const { state } = event;
    const known = alertsByCluster.get(state.name);
    if (event.kind !== 'removed' && state.isMine) {
      // Alerts are stored, and compared with the stored ones.
      const problems = options.redactor.redactForStorage([...problemsOf(state), ...sourceProblems(watch, state)]);
      return (known ?? open(state.name)).update(state, problems);
    }

    alertsByCluster.delete(state.name);
    if (event.kind === 'removed') known?.remove();
    else known?.stop();
  });

  return {
    isDelivering: () => running.keys().every((alerts) => alerts.isDelivering),
    async end() {
      unsubscribe();
      for (const alerts of running.keys()) alerts.stop();
      await Promise.all([...running.keys()].map(({ ended }) => ended));
    },
  };
}

/** A failure to read the cluster files affects all clusters. Its alert is attached to the first cluster, so that only one replica reports it. */
function sourceProblems(watch: AlertSource, { name }: ClusterState): readonly Problem[] {
  const error = watch.sourceError;
  if (error === undefined || watch.states()[0]?.name !== name) return [];
  const summary = `The cluster files cannot be read: ${error.message}`;
  return [{ name: 'FileInvalid', subject: 'source', severity: 'warning', summary, fix: error.hint }];
}

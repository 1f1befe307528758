/** The status counts of a workload whose pods are all up to date. */
export function countsOf(kind: string, wanted: number, running: number): Readonly<Record<string, number>> {
  if (kind === 'DaemonSet')
    return {
      desiredNumberScheduled: wanted,
      currentNumberScheduled: wanted,
      updatedNumberScheduled: wanted,
      numberReady: running,
      numberAvailable: running,
    };
  return { replicas: wanted, updatedReplicas: wanted, readyReplicas: running, availableReplicas: running };
}

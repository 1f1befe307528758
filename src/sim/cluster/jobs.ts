/** Simulated Jobs run no code, and complete after a few seconds. */
import { textAt } from '../machine/tree.ts';
import { storedObjects } from './manifests.ts';
import type { ClusterSnapshot, KubernetesObject } from './objects.ts';

const JOB_MS = 5_000;

export function jobObjects(snapshot: ClusterSnapshot): readonly KubernetesObject[] {
  return storedObjects(snapshot, 'Job').map((job) => {
    if (snapshot.now - Date.parse(textAt(job, 'metadata', 'creationTimestamp') ?? '') < JOB_MS) return job;
    const condition = { type: 'Complete', status: 'True', reason: 'CompletionsReached', message: '' };
    return { ...job, status: { conditions: [condition] } };
  });
}

/** Test pods. They run in kube-system, which Talos exempts from Pod Security, for at most ten minutes. */
import type { Manifest } from '../port.ts';

export interface TestPod {
  readonly name: string;
  readonly image: string;
  /** Runs with `sh -c`. If the script fails, its output is shown to the user as the reason. */
  readonly script: string;
  /** The target node. Set by a node selector rather than `nodeName`, since the scheduler assigns devices and volumes. */
  readonly node?: string;
  /** Overrides for the pod spec. */
  readonly spec?: Readonly<Record<string, unknown>>;
  /** Overrides for the container. */
  readonly container?: Readonly<Record<string, unknown>>;
}

export function testPod({ name, image, script, node, spec, container }: TestPod): Manifest {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'kube-system' },
    spec: {
      restartPolicy: 'Never',
      activeDeadlineSeconds: 600,
      terminationGracePeriodSeconds: 1,
      automountServiceAccountToken: false,
      tolerations: [{ operator: 'Exists' }],
      ...(node === undefined ? {} : { nodeSelector: { 'kubernetes.io/hostname': node } }),
      ...spec,
      containers: [
        {
          name: 'test',
          image,
          command: ['sh', '-c', script],
          terminationMessagePolicy: 'FallbackToLogsOnError',
          ...container,
        },
      ],
    },
  };
}

/** This Job starts no pod. It fails at its deadline and is then deleted, with all that it owns. */
export function expiringJob({ metadata, spec }: Manifest, lifetimeMs: number): Manifest {
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata,
    spec: {
      parallelism: 0,
      completions: 1,
      activeDeadlineSeconds: lifetimeMs / 1_000,
      ttlSecondsAfterFinished: 0,
      template: { spec },
    },
  };
}

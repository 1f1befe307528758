/** Pods that try something: in kube-system, which Talos exempts from Pod Security, and never for longer than ten minutes. */
import type { Manifest } from '../port.ts';

export interface TestPod {
  readonly name: string;
  readonly image: string;
  /** For `sh -c`. What it prints before it fails is the reason that people read. */
  readonly script: string;
  /** Goes on until it is removed, and is ready once the port answers. */
  readonly servesPort?: number;
  /** Where it runs. Not by `nodeName`: devices and volumes are given out by the scheduler. */
  readonly node?: string;
  /** Of the pod; they win. */
  readonly spec?: Readonly<Record<string, unknown>>;
  /** Of the container. */
  readonly container?: Readonly<Record<string, unknown>>;
}

export function testPod({ name, image, script, servesPort, node, spec, container }: TestPod): Manifest {
  const probe = { tcpSocket: { port: servesPort }, periodSeconds: 1 };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'kube-system' },
    spec: {
      restartPolicy: servesPort === undefined ? 'Never' : 'Always',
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
          ...(servesPort === undefined ? {} : { readinessProbe: probe }),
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

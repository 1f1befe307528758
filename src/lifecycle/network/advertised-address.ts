/**
 * An API server advertises the address that its Node had when its container started. After the reboot of a move, the kubelet may start it
 * before it has updated the Node. The Service `kubernetes` then sends a share of all connections to the old address.
 */
import { monotonic } from '../../base/system.ts';
import { getKind } from '../../kubernetes/kinds/kind.ts';
import { ENDPOINT_SLICES } from '../../kubernetes/kinds/services.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import type { OpenNode } from '../core/step/change-node.ts';
import type { StepContext } from '../core/step/step-context.ts';
import type { Step } from '../core/step/step.ts';

const API_ENDPOINTS = { namespace: 'default', name: 'kubernetes' } as const;

/** An address that outlasts this is set in the config, and the doctor reports it. */
const PATIENCE_MS = 3 * 60_000;

const restartTimes = new WeakMap<Step, number>();

/** Restarts the node's API server once if `from` is still advertised. Resolves with true when the step need not wait for that any longer. */
export async function stopAdvertising(
  step: Step & { readonly args: { readonly from: string } },
  { name, session, options }: OpenNode,
  server: ObjectServer,
  { clock, signal, report }: Pick<StepContext, 'clock' | 'signal' | 'report'>,
): Promise<boolean> {
  const { from } = step.args;
  const slice = await getKind(server, ENDPOINT_SLICES, API_ENDPOINTS, { signal });
  if (slice?.endpoints.some(({ addresses }) => addresses.includes(from)) !== true) return true;

  const restartedAt = restartTimes.get(step);
  if (restartedAt !== undefined) return monotonic(clock) - restartedAt > PATIENCE_MS;

  const containers = await session.containers(options);
  const apiServer = containers.find((container) => container.name === 'kube-apiserver' && container.isRunning);
  if (apiServer === undefined) return true;

  report(`restarting the API server of ${name}, which still advertises ${from}`);
  await session.containerRestart(apiServer.id, options);
  restartTimes.set(step, monotonic(clock));

  return false;
}

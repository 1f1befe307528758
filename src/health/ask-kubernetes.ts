/** Runs a check against the Kubernetes API. A failed request gives a failed verdict; an unreachable API is reported by its own condition. */
import { messageOf } from '../base/errors.ts';
import type { KubernetesSession } from '../kubernetes/port.ts';
import { failed, notChecked, type HealthInput, type Verdict } from './check.ts';

export async function askKubernetes(
  input: HealthInput,
  question: (session: KubernetesSession) => Promise<Verdict>,
): Promise<Verdict> {
  if (input.kubernetes.kind === 'closed') return notChecked('Kubernetes API is ready');
  try {
    return await question(input.kubernetes.session);
  } catch (reason) {
    input.signal.throwIfAborted();
    return { ...failed(messageOf(reason)), isUnread: true };
  }
}

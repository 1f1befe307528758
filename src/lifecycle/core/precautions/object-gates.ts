/** Joins the gates on Kubernetes objects, which use the run's own connection, with those that run on this computer. */
import { messageOf } from '../../../base/errors.ts';
import { checkObjects } from '../../../kubernetes/gates/object-gate.ts';
import type { ObjectServer } from '../../../kubernetes/port.ts';
import type { Cluster, ObjectGate } from '../../../spec/model.ts';
import type { AskGates } from '../step/step-context.ts';

interface GateSources {
  readonly cluster: Cluster;
  readonly gates?: AskGates;
  readonly isSimulated?: boolean;
}

/** Returns undefined if there is nothing to check. */
export function withObjectGates(
  { cluster, gates, isSimulated }: GateSources,
  objects: () => ObjectServer | undefined,
): AskGates | undefined {
  const own = (cluster.gates ?? []).filter((gate) => 'object' in gate);
  if (own.length === 0) return gates;

  const whyClosed = async (gate: ObjectGate, signal: AbortSignal): Promise<string | undefined> => {
    const server = objects();
    if (server === undefined) return 'no API server answers';
    const closed = await checkObjects(server, gate, { signal });
    // A simulated cluster lacks what GitOps installs in the real one.
    return isSimulated === true && closed?.isMissing === true ? undefined : closed?.why;
  };

  return async (about, signal) => {
    // The user's programs go first: they may take minutes, in which a backup can begin.
    const others = await gates?.(about, signal);
    const reasons = others === undefined ? [] : [others];

    for (const { name, object } of own.filter((gate) => !about.skips(gate.name))) {
      const why = await whyClosed(object, signal).catch(messageOf);
      if (why !== undefined) reasons.push(`gate ${name}: ${why}`);
    }

    signal.throwIfAborted();
    return reasons.length === 0 ? undefined : reasons.join('; ');
  };
}

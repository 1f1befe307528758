/** Gives the add-on installer what it needs of a step's context. */
import type { AddonCall } from '../../addons/installer.ts';
import type { KubernetesSession } from '../../kubernetes/port.ts';
import { configValues } from '../../talos/config-values.ts';
import { documentsOf } from '../../talos/effective/documents.ts';
import { effectiveEgress } from '../../talos/effective/egress.ts';
import type { StepContext } from '../core/step/step-context.ts';
import { readNodeFile } from './node-file.ts';

export function addonCall(context: StepContext, session: KubernetesSession): AddonCall {
  const { signal, report, cluster, rendered } = context;
  return {
    session,
    signal,
    report,
    readNodeFile: (node, path) => readNodeFile(context, node, path),
    egressTo(host) {
      const controlPlane = cluster.nodes.find(({ role }) => role === 'controlplane');
      const config = rendered.get(controlPlane?.name ?? '')?.config ?? '';
      return effectiveEgress(documentsOf(configValues(config) ?? []), host);
    },
  };
}

/** What BMCs and plugs add to `ichor status`: whether a node that does not answer is powered off. */
import { shellWord } from '../base/shell-word.ts';
import type { Observation } from '../observe/facts/observation.ts';
import { nodeIn } from '../observe/facts/observation.ts';
import { methodsOf, whyMiswired } from '../observe/inventory/power.ts';
import { METHOD_TITLES, powerStateOf } from '../providers/power/port.ts';
import type { Cluster } from '../spec/model.ts';

/** Proxmox has lines of its own. */
export function powerLines({ cluster, observation }: { readonly cluster: Cluster; readonly observation: Observation }) {
  return cluster.nodes.flatMap((spec) => {
    const { name: node } = spec;
    const methods = methodsOf(nodeIn(observation, node)).filter(({ method }) => method !== 'proxmox');
    const wrong = whyMiswired({ spec, specs: cluster.nodes, observation }, methods);
    if (wrong !== undefined) return line('warning', node, `${wrong.message}.`, 'status');
    const { state, by } = powerStateOf({ methods });
    const failure = methods.find((one) => one.failure !== undefined)?.failure;
    if (by === undefined)
      return failure === undefined
        ? []
        : line('warning', node, `Ichor cannot tell whether ${node} is powered on: ${failure.message}.`, 'status');
    if (state === 'off')
      return { ...line('problem', node, `${node} is powered off (${METHOD_TITLES[by]}).`, 'on'), state: 'powered off' };
    return line(
      'warning',
      node,
      `${node} is powered on (${METHOD_TITLES[by]}), but Talos does not answer. It may be booting, or hang.`,
      'cycle',
    );
  });
}

function line(severity: 'problem' | 'warning', node: string, text: string, verb: string) {
  return { severity, node, text, fix: `ichor power ${verb} ${shellWord(node)}` };
}

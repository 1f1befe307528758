/** The CNI agent is ready, and flannel can attach new pods. A separate condition reports nodes that are not Ready for lack of a CNI. */
import { shellWord } from '../../base/shell-word.ts';
import { networkAgents } from '../../kubernetes/addons/observe.ts';
import type { KubernetesSession } from '../../kubernetes/port.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { addressKind } from '../../talos-api/resources/network.ts';
import {
  failedPermanently,
  skipped,
  succeeded,
  waiting,
  type HealthCheck,
  type HealthInput,
  type Verdict,
} from '../check.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { undecidedIfUnreachable } from '../combined-verdict.ts';
import { askEach } from '../every-node.ts';
import { podBridgeAddress, podBridgeMismatch } from '../pod-bridge.ts';

export const podNetwork: HealthCheck = {
  name: 'pod-network',
  title: 'the pod network is ready',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async (session) => {
      const agents = await networkAgents(session.objects, { signal: input.signal });
      const evidence = agents.map(({ object, why }) => `${object}: ${why ?? 'ready'}`);
      const [first] = agents;
      if (first === undefined) return skipped('no known network plugin is running');

      const isFlannel = agents.every(({ product }) => product === 'flannel');
      const outdated = isFlannel ? await outdatedBridges(input, session) : undefined;
      if (outdated !== undefined) return outdated;

      const trouble = agents.find(({ isReady }) => !isReady);
      if (trouble === undefined)
        return succeeded(`${agents.map(({ product }) => product).join(', ')} is ready`, evidence);

      return (
        undecidedIfUnreachable(input, trouble.unreadyPods ?? 0) ??
        waiting(
          `${trouble.object}: ${trouble.why ?? 'not ready'} (\`kubectl get pods -A -o wide\` shows the affected nodes)`,
          evidence,
        )
      );
    }),
};

/** Another condition reports a node that does not answer. */
async function outdatedBridges(input: HealthInput, kubernetes: KubernetesSession): Promise<Verdict | undefined> {
  const options = { signal: input.signal };
  const answers = await askEach(input, input.nodes, async ({ session }) =>
    podBridgeAddress(await readAll(session, addressKind, options)),
  );
  const bridges = answers.flatMap((one) =>
    one.kind === 'asked' && one.value !== undefined ? { node: one.node, bridge: one.value } : [],
  );
  if (bridges.length === 0) return undefined;

  const registered = await kubernetes.nodes(options);
  const found = bridges.flatMap(({ node, bridge }) => {
    const { name } = node.spec;
    const own =
      registered.find((one) => one.name === name) ??
      registered.find(({ internalIps }) => node.kind === 'open' && internalIps.includes(node.address));
    const mismatch = own === undefined ? undefined : podBridgeMismatch(bridge, own.podRanges);
    return mismatch === undefined ? [] : { name, mismatch };
  });
  if (found.length === 0) return undefined;

  const nodes = found.map(({ name }) => name);
  const commands = nodes.map((name) => `\`ichor reboot ${shellWord(name)}\``);

  return {
    ...failedPermanently(
      `pods on ${nodes.join(', ')} have no network. The Node has a new pod range, but flannel keeps the old one until a reboot (${commands.join(', ')})`,
      found.map(({ name, mismatch }) => `${name}: ${mismatch}`),
    ),
    nodes,
  };
}

/**
 * Checks which node holds the Kubernetes API endpoint, and whether the endpoint answers. An unreachable endpoint does not fail a run, since other
 * computers may still reach it. It does fail the run if it is the VIP and its port is not the API server's.
 */
import { messageOf } from '../../base/errors.ts';
import { BALANCER_HINT, balancerProblems, type BalancerReport } from '../../kubernetes/inspect-balancer.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { addressKind } from '../../talos-api/resources/network.ts';
import { hasKubeVip } from '../../spec/vip.ts';
import { failed, skipped, succeeded, waiting, type HealthCheck, type HealthInput } from '../check.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import type { ClientFailure } from '../condition.ts';

export const endpoint: HealthCheck = {
  name: 'endpoint',
  title: 'the endpoint answers',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async (own) => {
      const { host, port, outside } = input.cluster.endpoint;
      if (input.openEndpoint === undefined) return skipped('not asked');
      if (own.target.host === host && own.target.port === port)
        return succeeded(`${host} is a control plane, and is reachable`);

      const isVip = host === input.cluster.network.vip;
      const holders = isVip ? await findAddressHolders(host, input) : [];
      const evidence = holders.map((name) => `${name}: holds ${host}`);
      if (isVip && holders.length === 0)
        return waiting(
          `no control plane has the VIP ${host}. The VIP depends on ${hasKubeVip(input.cluster) ? 'kube-vip' : 'etcd'}, and moves within a minute`,
          evidence,
        );

      if (holders.length > 1)
        return waiting(
          `${holders.join(' and ')} both have the VIP ${host}, so clients may reach either of them`,
          evidence,
        );

      using session = input.openEndpoint();
      const holderClause = holders[0] === undefined ? '' : ` (held by ${holders[0]})`;

      try {
        await session.ready({ signal: input.signal });
        const balancer = await readBalancerIfThorough(input);
        const problems = balancer === undefined ? [] : balancerProblems(balancer);
        if (problems.length > 0)
          return waiting(`${host} answers on port ${port}, and ${problems.join('; ')}. ${BALANCER_HINT}`, evidence);
        if (balancer !== undefined)
          return succeeded(`${host} answers on port ${port}, and forwards to ${balancer.reached.join(', ')}`, evidence);

        return succeeded(`${host}${holderClause} answers on port ${port}`, evidence);
      } catch (reason) {
        input.signal.throwIfAborted();
        const directAnswerText = `the API server of ${own.target.host} does answer`;
        const hint = isVip
          ? ''
          : `; check that ${outside ?? 'the machine at that address'} forwards to the control planes`;
        const message = `${host}${holderClause} does not answer on ${port}: ${messageOf(reason)}; ${directAnswerText}${hint}`;
        const isWrongPort = isVip && port !== own.target.port;

        return { ...(isWrongPort ? failed : waiting)(message, evidence), failure: classifyClientFailure(reason) };
      }
    }),
};

const FAILURES: readonly (readonly [RegExp, ClientFailure])[] = [
  [/ECONNREFUSED/, 'refused'],
  [/ENOTFOUND|EAI_AGAIN/, 'unresolved'],
  [/ALTNAME/, 'name'],
  [/CERT|SIGNATURE|ERR_SSL|EPROTO/, 'certificate'],
];

/** Classifies by the Node.js error code. An error built from a server reply has no cause. */
function classifyClientFailure(reason: unknown): ClientFailure {
  const cause = reason instanceof Error ? reason.cause : undefined;
  if (cause === undefined) return 'answer';
  const code = cause instanceof Error && 'code' in cause ? String(cause.code) : messageOf(cause);
  return FAILURES.find(([pattern]) => pattern.test(code))?.[1] ?? 'silent';
}

/** Reads the load balancer's backends, but only in a thorough check. While a run waits for nodes, it is enough that the balancer answers. */
function readBalancerIfThorough({ nodes, readBalancer, isThorough }: HealthInput): Promise<BalancerReport | undefined> {
  const open = nodes.flatMap((node) => (node.kind === 'open' ? [[node.spec.name, node.address] as const] : []));
  return isThorough === true && readBalancer !== undefined ? readBalancer(new Map(open)) : Promise.resolve(undefined);
}

async function findAddressHolders(address: string, { nodes, signal }: HealthInput): Promise<readonly string[]> {
  const found = await Promise.all(
    nodes.map(async (node) => {
      if (node.kind === 'closed' || node.spec.role !== 'controlplane') return [];
      const addresses = await readAll(node.session, addressKind, { signal });
      return addresses.some((own) => own.address.split('/')[0] === address) ? [node.spec.name] : [];
    }),
  );
  return found.flat();
}

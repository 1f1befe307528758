/** CoreDNS, if installed, is ready. Its pods need a CNI. */
import { failed, skipped, succeeded, waiting, type HealthCheck } from '../check.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { isTrue } from '../../kubernetes/port.ts';
import { undecidedIfUnreachable } from '../combined-verdict.ts';
import { isDnsServer, listWorkloads } from '../../kubernetes/addons/observe.ts';

export const coreDns: HealthCheck = {
  name: 'coredns',
  title: 'CoreDNS is ready',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async (session) => {
      const [dns] = await session.deployments(
        { namespace: 'kube-system', labelSelector: 'k8s-app=kube-dns' },
        { signal: input.signal },
      );
      if (dns === undefined) {
        const workloads = await listWorkloads(session.objects, { signal: input.signal });
        // This is no failure, because the user may install a DNS server after the run.
        return workloads.some(isDnsServer)
          ? skipped('the cluster has its own DNS server')
          : waiting('the cluster has no DNS server, so pods resolve no names: turn CoreDNS on, or install your own');
      }
      if (dns.desired === 0)
        return waiting(`it has 0 replicas: \`kubectl scale -n kube-system deployment ${dns.name} --replicas=2\``);
      const text = `${dns.ready} of ${dns.desired} ready`;
      if (dns.ready === dns.desired) return succeeded(text);
      const open = dns.ready === 0 ? undefined : undecidedIfUnreachable(input, dns.desired - dns.ready);
      if (open !== undefined) return open;
      if (input.cluster.network.cni.kind !== 'none') return failed(text);
      const nodes = await session.nodes({ signal: input.signal });
      return nodes.some((node) => isTrue(node.conditions, 'Ready'))
        ? failed(text)
        : waiting(`${text}: its pods wait for a CNI`);
    }),
};

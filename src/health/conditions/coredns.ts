/** CoreDNS, if it is the cluster's DNS, is ready. Its pods need a CNI. */
import { failed, skipped, succeeded, waiting, type HealthCheck } from '../check.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { isTrue } from '../../kubernetes/port.ts';
import { undecidedIfUnreachable } from '../combined-verdict.ts';
import { isOwnService, readDnsServers } from '../cluster-dns.ts';

const OWN_SERVER = 'the cluster has its own DNS server';

export const coreDns: HealthCheck = {
  name: 'coredns',
  title: 'CoreDNS is ready',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async (session) => {
      const [[dns], own] = await Promise.all([
        session.deployments({ namespace: 'kube-system', labelSelector: 'k8s-app=kube-dns' }, { signal: input.signal }),
        isOwnService(input.dns) ? readDnsServers(session.objects, input.dns, input.signal) : undefined,
      ]);

      // No failure, because the user may install a DNS server after the run.
      if (own?.unserved !== undefined)
        return waiting(
          `the cluster has no DNS server at ${own.unserved}, the kubelet's \`clusterDNS\`, so pods cannot resolve names. ${dns === undefined ? 'Turn CoreDNS on' : 'Correct that address'}, or install your own`,
        );

      if (own !== undefined && !own.servers.some(({ metadata }) => metadata.name === dns?.name))
        return skipped(OWN_SERVER);
      if (dns === undefined) {
        const { servers } = await readDnsServers(session.objects, input.dns, input.signal);
        return servers.length > 0
          ? skipped(OWN_SERVER)
          : waiting(
              'the cluster has no DNS server, so pods cannot resolve names. Turn CoreDNS on, or install your own',
            );
      }

      if (dns.desired === 0)
        return waiting(`it has 0 replicas. Run \`kubectl scale -n kube-system deployment ${dns.name} --replicas=2\``);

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

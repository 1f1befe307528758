/** Finds the URLs of the Services that ask to be shown. It believes only what the cluster reports. */
import { map, number, objects, text } from '../objects.ts';
import type { LiveObject, ObjectServer } from '../port.ts';
import { SHOW_URL_LABEL } from '../records.ts';

export interface Application {
  /** The name of its Service. */
  readonly name: string;
  readonly url?: string;
  /** Why it does not answer yet. Absent if it does. */
  readonly unready?: string;
}

interface Node {
  readonly internalIps: readonly string[];
  readonly ready: boolean;
}

export async function readApplications(
  server: Pick<ObjectServer, 'list'>,
  nodes: readonly Node[],
  signal: AbortSignal,
): Promise<readonly Application[]> {
  const selection = { apiVersion: 'v1', plural: 'services', labelSelector: `${SHOW_URL_LABEL}=true` };
  const found: Application[] = [];
  for (const service of await server.list(selection, { signal })) {
    const { name, namespace = 'default' } = service.metadata;
    const labelSelector = `kubernetes.io/service-name=${name}`;
    const slices = await server.list(
      { apiVersion: 'discovery.k8s.io/v1', plural: 'endpointslices', namespace, labelSelector },
      { signal },
    );
    const isServed = slices
      .flatMap((slice) => objects(slice['endpoints']))
      .some((endpoint) => map(endpoint, 'conditions')['ready'] !== false);
    const address = addressOf(service, nodes);
    const noPod = `no pod is ready; \`kubectl -n ${namespace} get pods\` shows why`;
    found.push({ name, ...(!isServed && { unready: noPod }), ...address });
  }
  return found;
}

function addressOf(service: LiveObject, nodes: readonly Node[]): Pick<Application, 'url' | 'unready'> {
  const spec = map(service, 'spec');
  const [port = {}] = objects(spec['ports']);
  const scheme = number(port, 'port') === 443 ? 'https' : 'http';
  const at = (host: string, key: string): Pick<Application, 'url'> => ({
    url: `${scheme}://${host.includes(':') ? `[${host}]` : host}:${number(port, key)}/`.replace(/:(80|443)\/$/, '/'),
  });
  if (text(spec, 'type') === 'LoadBalancer') {
    const [ingress = {}] = objects(map(map(service, 'status'), 'loadBalancer')['ingress']);
    const host = text(ingress, 'ip') ?? text(ingress, 'hostname');
    return host === undefined ? { unready: 'its load balancer has no address' } : at(host, 'port');
  }
  if (number(port, 'nodePort') === undefined) return { unready: 'its Service is no NodePort and no LoadBalancer' };
  // kube-proxy serves NodePorts only at a Node's own address, and not at the VIP.
  const [host] = nodes.find(({ ready }) => ready)?.internalIps ?? [];
  return host === undefined ? { unready: 'no node is Ready' } : at(host, 'nodePort');
}

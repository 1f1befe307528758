/** Finds the URLs of the Services and Ingresses that ask to be shown. It believes only what the cluster reports. */
import { map, number, objects, text } from '../objects.ts';
import type { LiveObject, ObjectServer } from '../port.ts';
import { SHOW_URL_LABEL } from '../records.ts';

export interface Application {
  /** The name of its Service or Ingress. */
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
  const labelSelector = `${SHOW_URL_LABEL}=true`;
  const [services, ingresses] = await Promise.all([
    server.list({ apiVersion: 'v1', plural: 'services', labelSelector }, { signal }),
    server.list({ apiVersion: 'networking.k8s.io/v1', plural: 'ingresses', labelSelector }, { signal }),
  ]);
  const withPods = async ({ metadata }: LiveObject, { service, ...address }: Route): Promise<Application> => {
    const { name, namespace = 'default' } = metadata;
    const isUnserved = service !== undefined && (await lacksPods(server, namespace, service, signal));
    const noPod = `no pod is ready; \`kubectl -n ${namespace} get pods\` shows why`;
    return { name, ...(isUnserved && { unready: noPod }), ...address };
  };

  return Promise.all([
    ...services.map((one) => withPods(one, { service: one.metadata.name, ...addressOf(one, nodes) })),
    ...ingresses.map((one) => withPods(one, routeOf(one))),
  ]);
}

interface Route extends Pick<Application, 'url' | 'unready'> {
  /** The Service that answers at the URL. */
  readonly service?: string;
}

async function lacksPods(
  server: Pick<ObjectServer, 'list'>,
  namespace: string,
  service: string,
  signal: AbortSignal,
): Promise<boolean> {
  const labelSelector = `kubernetes.io/service-name=${service}`;
  const slices = await server.list(
    { apiVersion: 'discovery.k8s.io/v1', plural: 'endpointslices', namespace, labelSelector },
    { signal },
  );
  if (slices.length > 0)
    return slices
      .flatMap((slice) => objects(slice['endpoints']))
      .every((endpoint) => map(endpoint, 'conditions')['ready'] === false);

  // An alias of a host outside the cluster has no endpoints.
  const all = await server.list({ apiVersion: 'v1', plural: 'services', namespace }, { signal });
  return !all.some((one) => one.metadata.name === service && text(map(one, 'spec'), 'type') === 'ExternalName');
}

/** The first path of the first rule whose host is no wildcard. */
function routeOf(ingress: LiveObject): Route {
  const spec = map(ingress, 'spec');
  const rule = objects(spec['rules']).find((one) => /^[a-z\d.-]+$/.test(text(one, 'host') ?? '')) ?? {};
  const host = text(rule, 'host');
  if (host === undefined || !URL.canParse(`http://${host}`)) return { unready: 'its Ingress names no single host' };

  const names: readonly unknown[] = [host, host.replace(/^[^.]+/, '*')];
  const hasTls = objects(spec['tls']).some(
    ({ hosts }) => !Array.isArray(hosts) || hosts.some((name) => names.includes(name)),
  );
  const [first] = objects(map(rule, 'http')['paths']);

  // Some controllers take a regular expression. Only its literal start is a path.
  const [path = '/'] = /^\/(?:[\w/~%-]|\.(?![*+]))*/.exec(text(first ?? {}, 'path') ?? '') ?? [];
  const backend = first === undefined ? map(spec, 'defaultBackend') : map(first, 'backend');
  return { url: `${hasTls ? 'https' : 'http'}://${host}${path}`, service: text(map(backend, 'service'), 'name') };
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

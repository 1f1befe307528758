/** Finds the URLs of the Services and Ingresses that ask to be shown. It believes only what the cluster reports. */
import type { ObjectServer } from '../port.ts';
import { SHOW_URL_LABEL } from '../records.ts';
import { listKind, type ObjectOf } from '../kinds/kind.ts';
import { SERVICES, ENDPOINT_SLICES, readyEndpoints, INGRESSES, type Service } from '../kinds/services.ts';

export interface Application {
  /** The name of its Service or Ingress. */
  readonly name: string;
  readonly url?: string;
  /** Why it does not answer yet. Absent if it does. */
  readonly unready?: string;
}

type Ingress = ObjectOf<typeof INGRESSES>;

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
    listKind(server, SERVICES, { signal }, { labelSelector }),
    listKind(server, INGRESSES, { signal }, { labelSelector }),
  ]);
  const withPods = async ({ metadata }: Service | Ingress, { service, ...address }: Route): Promise<Application> => {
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
  const slices = await listKind(server, ENDPOINT_SLICES, { signal }, { namespace, labelSelector });
  if (slices.length > 0) return readyEndpoints(slices).length === 0;

  // An alias of a host outside the cluster has no endpoints.
  const all = await listKind(server, SERVICES, { signal }, { namespace });
  return !all.some(({ metadata, spec }) => metadata.name === service && spec.type === 'ExternalName');
}

/** The first path of the first rule whose host is no wildcard. */
function routeOf({ spec }: Ingress): Route {
  const rule = spec.rules.find(({ host }) => /^[a-z\d.-]+$/.test(host));
  if (rule === undefined || !URL.canParse(`http://${rule.host}`))
    return { unready: 'its Ingress does not specify a single host' };

  const names = [rule.host, rule.host.replace(/^[^.]+/, '*')];
  const hasTls = spec.tls.some(({ hosts }) => hosts.length === 0 || hosts.some((name) => names.includes(name)));
  const [first] = rule.http.paths;

  // Some controllers take a regular expression. Only its literal start is a path.
  const [path = '/'] = /^\/(?:[\w/~%-]|\.(?![*+]))*/.exec(first?.path ?? '') ?? [];
  const { service } = first?.backend ?? spec.defaultBackend;

  return { url: `${hasTls ? 'https' : 'http'}://${rule.host}${path}`, service: service.name };
}

function addressOf({ spec, status }: Service, nodes: readonly Node[]): Pick<Application, 'url' | 'unready'> {
  const { port, nodePort } = spec.ports[0] ?? {};
  const scheme = port === 443 ? 'https' : 'http';
  const at = (host: string, number: number | undefined): Pick<Application, 'url'> => ({
    url: `${scheme}://${host.includes(':') ? `[${host}]` : host}:${number}/`.replace(/:(80|443)\/$/, '/'),
  });

  if (spec.type === 'LoadBalancer') {
    const [ingress] = status.loadBalancer.ingress;
    const host = ingress?.ip ?? ingress?.hostname;
    return host === undefined ? { unready: 'its load balancer has no address' } : at(host, port);
  }

  if (nodePort === undefined) return { unready: 'its Service is no NodePort and no LoadBalancer' };

  // kube-proxy serves NodePorts only at a Node's own address, and not at the VIP.
  const [host] = nodes.find(({ ready }) => ready)?.internalIps ?? [];
  return host === undefined ? { unready: 'no node is Ready' } : at(host, nodePort);
}

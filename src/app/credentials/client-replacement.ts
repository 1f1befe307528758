/** Tries the old and the new credential before an entry of a talosconfig or kubeconfig is replaced, so that nobody loses access. */
import { isIPv6 } from 'node:net';
import { KUBERNETES_API_PORT } from '../../base/kubernetes-port.ts';
import { IchorError } from '../../base/errors.ts';
import { createSocketKubernetesConnector } from '../../kubernetes/sockets.ts';
import { decodePem } from '../../secrets/bundle.ts';
import type { ReplacementCheck } from '../../secrets/client-file.ts';
import type { ClientIdentity } from '../../secrets/client-identity.ts';
import type { ClientCredential } from '../../secrets/talosconfig.ts';
import { controlPlanes, wantedIp, type Cluster } from '../../spec/model.ts';
import { TALOS_API_PORT } from '../../talos-api/port.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import type { Environment } from '../environment/environment.ts';
import { talosNetwork } from '../nodes/access.ts';

export interface ClientTarget {
  readonly api: keyof typeof CALLS;
  readonly cluster: Cluster;
  /** Called only when an entry is replaced: all other uses of the commands stay offline. */
  environment(): Environment;
}

type CredentialTestResult = 'accepted' | 'refused' | 'unknown';

const TIMEOUT_MS = 5_000;

/** Refuses a new credential if the cluster rejects it, or if it fails on an endpoint that accepts the old one. Warns if no server answers. */
export function replacementCheck(host: Host, target: ClientTarget, now: Date): ReplacementCheck {
  const { api, cluster } = target;
  return {
    now,
    async verify(previous, next, path) {
      const own = [...next.endpoints, ...controlPlanes(cluster).flatMap((node) => wantedIp(node) ?? [])];
      const endpoints = [...new Set([...own, ...(previous?.endpoints ?? [])])];
      const call = { environment: target.environment(), signal: host.signal };
      const trials = await Promise.all(
        endpoints.map(async (endpoint) => {
          const [before, after] = await Promise.all(
            [previous, next].map((one) => tryCredential(api, one, { ...call, endpoint })),
          );
          return { endpoint, before, after, isOwn: own.includes(endpoint) };
        }),
      );
      const works = trials.some(({ after }) => after === 'accepted');

      // The old entry may point to another cluster. Losing access to that cluster is fine if the new credential works.
      const lost = trials.find(
        ({ before, after, isOwn }) => before === 'accepted' && (!works || (isOwn && after === 'refused')),
      );
      const refused = works ? undefined : trials.find(({ after, isOwn }) => isOwn && after === 'refused');
      const failure = lost ?? refused;
      if (failure !== undefined)
        throw new IchorError(
          'refused',
          `${cluster.secrets} is outdated, or belongs to another cluster: its ${api} CA does not give access to ${failure.endpoint}${lost === undefined ? '' : `, but the credential in ${path} does`}`,
          {
            hint: `${path} was not changed. Pull the current bundle. If the bundle is lost, \`ichor secrets import --from-node ADDRESS --to FILE --age RECIPIENT\` recovers it from a node, using a working talosconfig. For a second cluster, choose another file with --to.`,
          },
        );

      if (!works) sayWarning(host, `the ${api} API does not answer, so the new credential was not verified`);
    },
  };
}

interface CredentialTestCall {
  readonly environment: Environment;
  /** A host, `host:port`, or the URL of an API server. */
  readonly endpoint: string;
  readonly signal: AbortSignal;
}

async function tryCredential(
  api: ClientTarget['api'],
  credential: ClientCredential | undefined,
  call: CredentialTestCall,
): Promise<CredentialTestResult> {
  if (credential === undefined) return 'unknown';

  const { ca, crt, key } = credential;
  try {
    await CALLS[api]({ caPem: decodePem(ca), certPem: decodePem(crt), keyPem: decodePem(key) }, call);
    return 'accepted';
  } catch (reason) {
    call.signal.throwIfAborted();
    const isRefusal = reason instanceof IchorError && ['identity-mismatch', 'permission-denied'].includes(reason.code);
    return isRefusal ? 'refused' : 'unknown';
  }
}

/** For each API, a call that every authenticated client may make. */
const CALLS = {
  async Talos(identity: ClientIdentity, { environment, endpoint, signal }: CredentialTestCall): Promise<void> {
    const { connector } = talosNetwork(environment);
    const session = connector.secure({ node: endpoint, ...parseEndpoint(endpoint, TALOS_API_PORT) }, identity);
    await session.version({ signal, timeoutMs: TIMEOUT_MS }).finally(() => session.close());
  },
  async Kubernetes(identity: ClientIdentity, { environment, endpoint, signal }: CredentialTestCall): Promise<void> {
    const connector = environment.ports?.kubernetes ?? createSocketKubernetesConnector(environment);
    const session = connector.connect(parseEndpoint(endpoint, KUBERNETES_API_PORT), identity);
    await session.objects.apiVersions({ signal, timeoutMs: TIMEOUT_MS }).finally(() => session.close());
  },
};

function parseEndpoint(endpoint: string, defaultPort: number): { readonly host: string; readonly port: number } {
  if (isIPv6(endpoint)) return { host: endpoint, port: defaultPort };
  const isUrl = endpoint.includes('://');
  const { hostname, port } = new URL(isUrl ? endpoint : `tcp://${endpoint}`);
  return { host: hostname.replaceAll(/[[\]]/g, ''), port: Number(port) || (isUrl ? 443 : defaultPort) };
}

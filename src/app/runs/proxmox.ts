/** The Proxmox clusters that a command may make virtual machines on: tokens, certificates and images put together. */
import { dirname, resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { whyFile } from '../../base/file-trouble.ts';
import { createNodeMachines, type BootImage, type NodeMachines } from '../../providers/proxmox/machines.ts';
import type { ProxmoxSession, ProxmoxTrust } from '../../providers/proxmox/port.ts';
import { createSocketProxmoxConnector } from '../../providers/proxmox/sockets.ts';
import { createSecretResolver, describeReference, type SecretResolver } from '../../secrets/reference.ts';
import { createSystemSources } from '../../secrets/system-sources.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import type { ProxmoxApi } from '../../spec/virtual-machine.ts';
import { readTextFile } from '../../base/text-file.ts';
import { readFingerprint } from '../../base/world.ts';
import type { Surroundings } from '../environment/surroundings.ts';
import { imageOf, mediaImageOf } from '../../images/node-image.ts';
import type { Host } from '../environment/host.ts';

/** Where references to secrets and files lead. */
type Sources = Pick<Host, 'cwd' | 'env' | 'signal'>;

/** Undefined when the spec has no machine that Ichor makes. Nothing is opened or asked before a machine is looked at. */
export function openMachines(host: Sources, cluster: Cluster, surroundings: Network): NodeMachines | undefined {
  if (cluster.nodes.every(({ proxmox }) => proxmox?.api === undefined)) return undefined;
  const resolver = resolverOf(host, cluster);
  return createNodeMachines({
    cluster,
    clock: surroundings.clock,
    imageOf: (node) => bootImage(cluster, node),
    open: (api) => openProxmox(host, surroundings, { api, resolver }),
  });
}

type Network = Pick<Surroundings, 'clock' | 'dialer' | 'simulated' | 'ports'>;

export async function openProxmox(
  host: Sources,
  { clock, dialer, simulated, ports }: Network,
  { api, resolver }: { readonly api: ProxmoxApi; readonly resolver: SecretResolver },
): Promise<ProxmoxSession> {
  const { host: server, port } = api;
  if (ports?.proxmox) return ports.proxmox.connect({ host: server, port, trust: { kind: 'system' } }, SAMPLE_TOKEN);
  // Nothing real goes to a simulated server, and it cannot show the real one's certificate.
  const [trust, token] =
    simulated === undefined
      ? await Promise.all([trustOf(host, api), tokenOf(resolver, api)])
      : [{ kind: 'fingerprint', sha256: readFingerprint(simulated, server, port) } as const, SAMPLE_TOKEN];
  return createSocketProxmoxConnector({ clock, dialer }).connect({ host: server, port, trust }, token);
}

const SAMPLE_TOKEN = 'ichor@pve!rehearsal=00000000-0000-4000-8000-000000000000';

/** The ISO that it boots first, and what is in the image that it runs then. */
export function bootImage(cluster: Cluster, node: NodeSpec): BootImage {
  const { schematic, extensions } = imageOf(cluster, node);
  const isKnown = schematic !== undefined && node.image.installer === undefined;
  const { iso, qcow2 } = mediaImageOf(cluster, node).urls;
  return {
    iso: node.proxmox?.source === 'qcow2' ? qcow2 : iso,
    ...(isKnown ? { hasGuestAgent: extensions.includes('qemu-guest-agent') } : {}),
  };
}

export function resolverOf(host: Sources, cluster: Pick<Cluster, 'file'>): SecretResolver {
  const sources = createSystemSources({
    folder: dirname(resolve(host.cwd, cluster.file)),
    env: host.env,
    signal: host.signal,
  });
  // As relative as the references themselves: the loader has already put the folder of the cluster file before their paths.
  return createSecretResolver({ ...sources, folder: resolve(host.cwd) });
}

async function tokenOf(resolver: SecretResolver, { token, tokenId }: ProxmoxApi): Promise<string> {
  if (token === undefined) throw new IchorError('invalid-input', '`proxmox.token` is missing');
  const secret = (await resolver.resolve(token)).trim();
  const whole = tokenId === undefined ? secret : `${tokenId}=${secret}`;
  if (/^[^\s!=]+@[^\s!=]+![\w.-]+=[^\s=]+$/.test(whole)) return whole;
  throw new IchorError('secret-unavailable', `the secret ${describeReference(token)} is no API token of Proxmox`, {
    hint:
      tokenId === undefined
        ? 'Expected is USER@REALM!NAME=SECRET; or write USER@REALM!NAME as `proxmox.tokenId`, and keep the secret alone.'
        : 'Beside `proxmox.tokenId` only the token’s secret is expected, as Proxmox showed it once.',
  });
}

async function trustOf(host: Sources, { fingerprint, ca }: ProxmoxApi): Promise<ProxmoxTrust> {
  if (fingerprint !== undefined) return { kind: 'fingerprint', sha256: fingerprint };
  if (ca === undefined) return { kind: 'system' };
  try {
    return { kind: 'authority', pem: readTextFile(resolve(host.cwd, ca), ca) };
  } catch (reason) {
    throw new IchorError('not-found', `\`proxmox.ca\` ${ca} cannot be read: ${whyFile(reason)}`, {
      hint: 'It is /etc/pve/pve-root-ca.pem of any host of the Proxmox cluster; its path is relative to the cluster file.',
      cause: reason,
    });
  }
}

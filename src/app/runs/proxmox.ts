/** Sets up access to the Proxmox clusters that host a cluster's VMs: tokens, certificates and images. */
import { resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { describeFileError } from '../../base/file-trouble.ts';
import { createNodeMachines, type BootImage, type NodeMachines } from '../../providers/proxmox/machines.ts';
import type { ProxmoxSession, ProxmoxTrust } from '../../providers/proxmox/port.ts';
import { createSocketProxmoxConnector } from '../../providers/proxmox/sockets.ts';
import { describeReference, resolveCredential, type SecretResolver } from '../../secrets/reference.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import type { ProxmoxApi } from '../../spec/virtual-machine.ts';
import { readTextFile } from '../../base/text-file.ts';
import { readFingerprint } from '../../base/world.ts';
import type { Environment } from '../environment/environment.ts';
import { imageOf, mediaImageOf } from '../../images/node-image.ts';
import { resolverOf, type SecretHost } from '../credentials/references.ts';

/** The context for resolving secret references and file paths. */

/** Returns undefined if Ichor manages no VM of the cluster. Connects lazily, on first use. */
export function openMachines(host: SecretHost, cluster: Cluster, environment: Network): NodeMachines | undefined {
  if (cluster.nodes.every(({ proxmox }) => proxmox?.api === undefined)) return undefined;

  const resolver = resolverOf(host, cluster);
  return createNodeMachines({
    cluster,
    clock: environment.clock,
    imageOf: (node) => bootImage(cluster, node),
    open: (api) => openProxmox(host, environment, { api, resolver }),
  });
}

type Network = Pick<Environment, 'clock' | 'dialer' | 'simulated' | 'ports'>;

export async function openProxmox(
  host: SecretHost,
  { clock, dialer, simulated, ports }: Network,
  { api, resolver }: { readonly api: ProxmoxApi; readonly resolver: SecretResolver },
): Promise<ProxmoxSession> {
  const { host: server, port } = api;
  if (ports?.proxmox) return ports.proxmox.connect({ host: server, port, trust: { kind: 'system' } }, SAMPLE_TOKEN);

  // A simulated server gets a sample token, and has its own certificate.
  const [trust, token] =
    simulated === undefined
      ? await Promise.all([trustOf(host, api), tokenOf(resolver, api)])
      : [{ kind: 'fingerprint', sha256: readFingerprint(simulated, server, port) } as const, SAMPLE_TOKEN];

  return createSocketProxmoxConnector({ clock, dialer }).connect({ host: server, port, trust }, token);
}

const SAMPLE_TOKEN = 'ichor@pve!rehearsal=00000000-0000-4000-8000-000000000000';

/** The VM's boot media, and whether its installed image includes the guest agent. */
export function bootImage(cluster: Cluster, node: NodeSpec): BootImage {
  const { schematic, extensions } = imageOf(cluster, node);
  const isKnown = schematic !== undefined && node.image.installer === undefined;
  const { iso, qcow2 } = mediaImageOf(cluster, node).urls;

  return {
    iso: node.proxmox?.source === 'qcow2' ? qcow2 : iso,
    hasGuestAgent: isKnown ? extensions.includes('qemu-guest-agent') : undefined,
  };
}

async function tokenOf(resolver: SecretResolver, { token, tokenId }: ProxmoxApi): Promise<string> {
  if (token === undefined) throw new IchorError('invalid-input', '`proxmox.token` is missing');

  const secret = await resolveCredential(resolver, 'token', token);
  const whole = tokenId === undefined ? secret : `${tokenId}=${secret}`;
  if (/^[^\s!=]+@[^\s!=]+![\w.-]+=[^\s=]+$/.test(whole)) return whole;

  throw new IchorError('secret-unavailable', `the secret ${describeReference(token)} is not a Proxmox API token`, {
    hint:
      tokenId === undefined
        ? 'Use the form USER@REALM!NAME=SECRET. Or put USER@REALM!NAME in `proxmox.tokenId`, and only the secret in `proxmox.token`.'
        : 'With `proxmox.tokenId` set, `proxmox.token` must hold only the secret that Proxmox showed when it created the token.',
  });
}

async function trustOf(host: SecretHost, { fingerprint, ca }: ProxmoxApi): Promise<ProxmoxTrust> {
  if (fingerprint !== undefined) return { kind: 'fingerprint', sha256: fingerprint };
  if (ca === undefined) return { kind: 'system' };

  try {
    return { kind: 'authority', pem: readTextFile(resolve(host.cwd, ca), ca) };
  } catch (reason) {
    throw new IchorError('not-found', `\`proxmox.ca\` ${ca} cannot be read: ${describeFileError(reason)}`, {
      hint: 'Copy /etc/pve/pve-root-ca.pem from any Proxmox host. The path in `proxmox.ca` is relative to the cluster file.',
      cause: reason,
    });
  }
}

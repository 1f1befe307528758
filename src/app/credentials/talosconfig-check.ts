/** Checks that the user's talosconfig matches the cluster's name, control planes and CA. */
import { resolve } from 'node:path';
import { IchorError, messageOf } from '../../base/errors.ts';
import { NOTICE_MS } from '../../health/expiry.ts';
import { inspectCertificate } from '../../pki/inspect.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { decodePem } from '../../secrets/bundle.ts';
import { readOptionalFile } from '../../secrets/private-file.ts';
import { isSameAuthority, parseTalosconfig, talosconfigPath, type Talosconfig } from '../../secrets/talosconfig.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, wantedIp, type Cluster } from '../../spec/model.ts';
import type { Host } from '../environment/host.ts';
import { talosContextName } from './cluster-context.ts';

export interface TalosconfigCheck {
  /** The path to show to the user. */
  readonly path: string;
  /** The parsed talosconfig, or undefined if the file does not exist. */
  readonly config: Talosconfig | undefined;
  readonly cluster: Cluster;
  /** The cluster's Talos CA, as PEM. Undefined if the cluster has no secrets yet. */
  readonly authority: string | undefined;
  readonly now: Date;
}

/** Reads the user's talosconfig from talosctl's default location. `config` is undefined if the file does not exist. */
export async function readTalosconfig(context: Host): Promise<Pick<TalosconfigCheck, 'path' | 'config'>> {
  const path = talosconfigPath(context.env);
  const text = await readOptionalFile(resolve(context.cwd, path));
  return { path, config: text === undefined ? undefined : parseTalosconfig(text, path) };
}

/** Reports an unreadable talosconfig as a finding, so that the other checks still run. */
export async function readAndCheckTalosconfig(
  context: Host,
  check: Omit<TalosconfigCheck, 'path' | 'config'>,
): Promise<readonly Finding[]> {
  try {
    return checkTalosconfig({ ...check, ...(await readTalosconfig(context)) });
  } catch (reason) {
    const { hint, where } = reason instanceof IchorError ? reason : {};
    return [
      {
        ...byRule('talosconfig-unreadable'),
        message: messageOf(reason),
        hint,
        where,
      },
    ];
  }
}

const RENEW = 'Regenerate the context with `ichor talosconfig`; other contexts stay unchanged.';

export function checkTalosconfig(check: TalosconfigCheck): readonly Finding[] {
  const { cluster, config, path } = check;
  const name = talosContextName(config, cluster.name, check.authority);
  const context = config?.contexts.get(name);
  if (context === undefined) {
    const what = config === undefined ? `there is no ${path}` : `${path} has no context ${cluster.name}`;
    return [
      {
        ...byRule('talosconfig-missing'),
        message: `${what}: talosctl is not set up for this cluster`,
        hint: `${check.authority === undefined ? 'Once the cluster has secrets, run' : 'Run'} \`ichor talosconfig\` to create its talosctl context.`,
      },
    ];
  }

  // A context under another name may have few endpoints and a short life on purpose.
  if (name !== cluster.name) return lifetimeFindings(check, name, context.crt, 0);

  return [
    ...authorityFindings(check, context.ca),
    ...endpointFindings(check, context.endpoints),
    ...lifetimeFindings(check, name, context.crt, NOTICE_MS),
  ];
}

function authorityFindings({ authority, cluster, path }: TalosconfigCheck, ca: string): readonly Finding[] {
  if (authority === undefined || isSameAuthority(decodePem(ca), authority)) return [];
  return [
    {
      ...byRule('talosconfig-other-cluster'),
      message: `context ${cluster.name} of ${path} belongs to another cluster: its CA is not the one in ${cluster.secrets}`,
      hint: 'Check that `secrets` points to the current bundle. Then run `ichor talosconfig --replace`. It does not overwrite a working credential with one that fails.',
    },
  ];
}

function endpointFindings({ cluster, path }: TalosconfigCheck, endpoints: readonly string[]): readonly Finding[] {
  const planes = controlPlanes(cluster).map((node) => ({ name: node.name, ip: wantedIp(node) }));
  const { vip } = cluster.network;
  const hosts = endpoints.map(endpointHost);
  const unknownHosts = hosts.filter((host) => host !== vip && !planes.some(({ ip }) => ip === host));
  const missing = planes.filter(({ ip }) => ip !== undefined && !hosts.includes(ip));

  // If a control plane has no address in the cluster file, an unknown endpoint may belong to it.
  const areAllKnown = planes.every(({ ip }) => ip !== undefined);
  const problems = [
    ...(vip !== undefined && hosts.includes(vip)
      ? [`${vip} is the VIP, which does not answer while etcd is down: talosctl needs the addresses of the nodes`]
      : []),
    ...(unknownHosts.length > 0 && areAllKnown
      ? [`${unknownHosts.join(', ')} is not a control plane in ${cluster.file}`]
      : []),
    ...(missing.length > 0 ? [`${missing.map(({ name, ip }) => `${name} (${ip})`).join(', ')} is missing`] : []),
  ];
  if (problems.length === 0) return [];

  return [
    {
      ...byRule('talosconfig-endpoints'),
      message: `endpoints of context ${cluster.name} in ${path}: ${problems.join('; ')}`,
      hint: RENEW,
    },
  ];
}

function lifetimeFindings(
  { path, now }: TalosconfigCheck,
  name: string,
  crt: string,
  noticeMs: number,
): readonly Finding[] {
  const { notAfter } = inspectCertificate(decodePem(crt));
  const remainingMs = notAfter.getTime() - now.getTime();
  if (remainingMs > noticeMs) return [];

  const when = notAfter.toISOString().slice(0, 10);
  return [
    {
      ...byRule('talosconfig-expires'),
      message: `the certificate of context ${name} in ${path} ${remainingMs < 0 ? 'expired' : 'expires'} on ${when}`,
      hint: RENEW,
    },
  ];
}

/** Strips the port from an endpoint. */
export function endpointHost(endpoint: string): string {
  const bracketed = /^\[(.*)\](?::\d+)?$/.exec(endpoint)?.[1];
  if (bracketed !== undefined) return bracketed;
  return endpoint.split(':').length === 2 ? (endpoint.split(':')[0] ?? endpoint) : endpoint;
}

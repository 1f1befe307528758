import { isIPv6 } from 'node:net';
import { resolve } from 'node:path';
import { KUBERNETES_API_PORT } from '../../base/kubernetes-port.ts';
import { wallClock } from '../../base/system.ts';
import { mergeKubeconfigFiles, mergeTalosconfigFile, type MergedFile } from '../../secrets/client-file.ts';
import {
  createKubeconfig,
  kubeconfigPaths,
  mergeKubeconfig,
  renderKubeconfig,
  type KubeconfigEntry,
} from '../../secrets/kubeconfig.ts';
import { createTalosContext, renderTalosconfig, talosconfigPath } from '../../secrets/talosconfig.ts';
import { controlPlanes, wantedIp, type Cluster } from '../../spec/model.ts';
import type { IchorContext } from '../context.ts';
import { requireCluster } from '../cluster-file.ts';
import { openBundle } from '../../app/credentials/secrets.ts';
import type { OutputFlags } from '../flags.ts';
import { namedFileOf, print, printJson, say } from '../output.ts';
import type { ClientConfigFlags, KubeconfigFlags } from './kubeconfig.ts';
import { replacementCheck, type ClientTarget } from '../../app/credentials/client-replacement.ts';
import { once } from '../../base/once.ts';
import { openEnvironment } from '../world.ts';
import { unredacted } from '../unredacted-output.ts';

export async function runKubeconfig(this: IchorContext, flags: KubeconfigFlags): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const entry = await createKubeconfig(await openBundle(this, cluster), {
    clusterName: cluster.name,
    endpoint: cluster.endpoint.url,
    ...credentialOptions(flags, this),
  });
  const others = flags.controlPlanes ? controlPlaneEntries(cluster, entry) : [];
  if (printsToStdout(flags)) {
    const text = others.reduce(
      (before, other) => mergeKubeconfig(before, other, { file: '-', activate: false, onConflict: 'refuse' }).text,
      renderKubeconfig(entry),
    );
    return printConfig(this, flags, text);
  }
  const paths = kubeconfigPaths(this.env, flags.to).map((path) => resolve(this.cwd, path));
  const conflict = conflictHandling(this, flags, { api: 'Kubernetes', cluster });
  // Merge the main context first, so that nothing is written if it is refused.
  reportMerged(this, flags, await mergeKubeconfigFiles(entry, { paths, activate: true, ...conflict }));
  for (const other of others) await mergeKubeconfigFiles(other, { paths, activate: false, ...conflict });
  if (others.length > 0 && flags.output === 'text')
    say(
      this,
      `For when ${cluster.endpoint.host} is down: ${others.map(({ clusterName }) => `admin@${clusterName}`).join(', ')}.`,
    );
}

export async function runTalosconfig(this: IchorContext, flags: ClientConfigFlags): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const talosContext = await createTalosContext(await openBundle(this, cluster), {
    endpoints: endpointsOf(cluster),
    ...credentialOptions(flags, this),
  });
  if (printsToStdout(flags)) return printConfig(this, flags, renderTalosconfig(cluster.name, talosContext));
  const path = resolve(this.cwd, talosconfigPath(this.env, flags.to));
  const conflict = conflictHandling(this, flags, { api: 'Talos', cluster });
  reportMerged(
    this,
    flags,
    await mergeTalosconfigFile(talosContext, { path, name: cluster.name, activate: true, ...conflict }),
  );
}

/** One entry per control plane's API server, all with the same certificate. */
function controlPlaneEntries(cluster: Cluster, entry: KubeconfigEntry): readonly KubeconfigEntry[] {
  return controlPlanes(cluster).flatMap((node) => {
    const ip = wantedIp(node);
    if (ip === undefined) return [];
    const server = `https://${isIPv6(ip) ? `[${ip}]` : ip}:${KUBERNETES_API_PORT}`;
    return [{ ...entry, clusterName: `${cluster.name}-${node.name}`, server }];
  });
}

function printsToStdout({ print: isAsked, to }: ClientConfigFlags): boolean {
  return isAsked || (to !== undefined && namedFileOf(to) === undefined);
}

function conflictHandling(
  context: IchorContext,
  flags: ClientConfigFlags,
  target: Pick<ClientTarget, 'api' | 'cluster'>,
) {
  const environment = once(() => openEnvironment(context, {}));
  const replacement = replacementCheck(context, { ...target, environment }, credentialOptions(flags, context).now);
  return { onConflict: flags.replace ? 'replace' : 'refuse', replacement } as const;
}

function credentialOptions(flags: ClientConfigFlags, context: IchorContext) {
  return {
    now: wallClock.date(),
    random: context.random,
    ...(flags.days === undefined ? {} : { ttlMs: flags.days * 24 * 3_600_000 }),
  };
}

/** Uses node addresses, because the VIP is unavailable while etcd is down. */
function endpointsOf(cluster: Cluster): readonly string[] {
  return controlPlanes(cluster).flatMap((node) => wantedIp(node) ?? []);
}

function printConfig(context: IchorContext, { output }: OutputFlags, content: string): void {
  if (output === 'json') printJson(unredacted(context), { content });
  else print(unredacted(context), content);
}

function reportMerged(context: IchorContext, { output }: OutputFlags, { path, name, change, copy }: MergedFile): void {
  if (copy !== undefined) say(context, `The previous file is kept as ${copy}.`);
  if (output === 'json') return printJson(context, { file: path, context: name, change });
  say(context, `${path}: context ${name} ${change}; it is the current one now.`);
}

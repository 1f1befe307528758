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
  contextNameOf,
  type KubeconfigOptions,
} from '../../secrets/kubeconfig.ts';
import { createTalosContext, renderTalosconfig, talosconfigPath } from '../../secrets/talosconfig.ts';
import { controlPlanes, wantedIp, type Cluster } from '../../spec/model.ts';
import type { IchorContext } from '../context.ts';
import { requireCluster } from '../cluster-file.ts';
import { openBundle } from '../../app/credentials/secrets.ts';
import type { OutputFlags } from '../flags.ts';
import { namedFileOf, print, printJson, say } from '../output.ts';
import type { ClientConfigFlags, KubeconfigFlags, TalosconfigFlags } from './kubeconfig.ts';
import { replacementCheck, type ClientTarget } from '../../app/credentials/client-replacement.ts';
import { once } from '../../base/once.ts';
import { openEnvironment } from '../world.ts';
import { unredacted } from '../unredacted-output.ts';
import { shellWord } from '../../base/shell-word.ts';
import { kubernetesSubject, talosAccess } from '../../app/credentials/limited-access.ts';

export async function runKubeconfig(this: IchorContext, flags: KubeconfigFlags): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const subject = kubernetesSubject(flags.group, flags.user);
  const entry = await createKubeconfig(await openBundle(this, cluster), {
    clusterName: cluster.name,
    endpoint: cluster.endpoint.url,
    subject,
    ...credentialOptions(flags, this),
  });
  if (subject !== undefined && flags.output === 'text') say(this, rightsText(subject));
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
  const activate = subject === undefined;

  // Merge the main context first, so that nothing is written if it is refused.
  reportMerged(this, flags, await mergeKubeconfigFiles(entry, { paths, activate, ...conflict }), activate);
  for (const other of others) await mergeKubeconfigFiles(other, { paths, activate: false, ...conflict });
  if (others.length > 0 && flags.output === 'text')
    say(this, `For when ${cluster.endpoint.host} is down: ${others.map(contextNameOf).join(', ')}.`);
}

export async function runTalosconfig(this: IchorContext, flags: TalosconfigFlags): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const { roles, context: name } = talosAccess(cluster, flags.role);
  const activate = name === cluster.name;
  const talosContext = await createTalosContext(await openBundle(this, cluster), {
    roles,
    endpoints: endpointsOf(cluster),
    ...credentialOptions(flags, this),
  });
  if (printsToStdout(flags)) return printConfig(this, flags, renderTalosconfig(name, talosContext));

  const path = resolve(this.cwd, talosconfigPath(this.env, flags.to));
  const conflict = conflictHandling(this, flags, { api: 'Talos', cluster });
  reportMerged(this, flags, await mergeTalosconfigFile(talosContext, { path, name, activate, ...conflict }), activate);
}

function rightsText({ user, groups }: NonNullable<KubeconfigOptions['subject']>): string {
  if (groups.includes('system:masters'))
    return `warning: the group system:masters gives ${user} all rights, whatever RBAC says`;
  const [group] = groups;
  const whom = group === undefined ? `--user ${shellWord(user)}` : `--group ${shellWord(group)}`;
  return `${user} has only the permissions granted through RBAC. To grant read access, run:\n  kubectl create clusterrolebinding ${shellWord(`${group ?? user}-view`)} --clusterrole view ${whom}`;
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
    ttlMs: flags.days === undefined ? undefined : flags.days * 24 * 3_600_000,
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

function reportMerged(
  context: IchorContext,
  { output }: OutputFlags,
  { path, name, change, copy }: MergedFile,
  isActivated: boolean,
): void {
  if (copy !== undefined) say(context, `The previous file is kept as ${copy}.`);
  if (output === 'json') return printJson(context, { file: path, context: name, change });
  say(
    context,
    `${path}: context ${name} ${change}. ${isActivated ? 'It is now the current context' : `Select it with --context ${shellWord(name)}`}.`,
  );
}

/** Finds a cluster's entry in the user's talosconfig and kubeconfig. talosctl and users choose other names than Ichor, so the CA decides. */
import { decodePem } from '../../secrets/bundle.ts';
import { isSameAuthority, type Talosconfig } from '../../secrets/talosconfig.ts';
import { listAt, textAt } from '../../talos/effective/accessors.ts';

/**
 * The current context if it has the cluster's CA (PEM), else the one with the cluster's name, else any with that CA. `ichor talosconfig` makes
 * its context current, so the one that it supersedes is not reported again.
 */
export function talosContextName(config: Talosconfig | undefined, name: string, authority: string | undefined): string {
  if (config === undefined || authority === undefined) return name;
  const isOfCluster = (one: string): boolean =>
    isSameAuthority(decodePem(config.contexts.get(one)?.ca ?? ''), authority);
  if (config.context === name || isOfCluster(config.context)) return config.context;
  return config.contexts.has(name) ? name : ([...config.contexts.keys()].find(isOfCluster) ?? name);
}

/**
 * The user of the current context if that has the cluster's CA (PEM) and a client certificate, else the admin that Ichor writes. As in kubectl,
 * the first of the parsed files that has a value wins.
 */
export function kubeUserName(configs: readonly unknown[], name: string, authority: string): string {
  const entry = (list: string, key: string | undefined): unknown =>
    configs.flatMap((config) => listAt(config, list)).find((one) => textAt(one, 'name') === key);
  const context = entry('contexts', configs.map((config) => textAt(config, 'current-context')).find(Boolean));
  const ca = textAt(entry('clusters', textAt(context, 'context', 'cluster')), 'cluster', 'certificate-authority-data');
  const user = textAt(context, 'context', 'user');
  const hasCertificate = textAt(entry('users', user), 'user', 'client-certificate-data') !== undefined;
  const isOfCluster = ca !== undefined && isSameAuthority(decodePem(ca), authority);

  return user !== undefined && hasCertificate && isOfCluster ? user : `admin@${name}`;
}

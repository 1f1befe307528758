/** The API server's Pod Security admission, as a machine config sets it up. */
import { listAt, mapAt, textAt, textsAt } from './accessors.ts';
import type { ConfigDocuments } from './documents.ts';
import { effectiveKubernetes } from './kubernetes.ts';

/** The namespaces that admit privileged pods without a label. Undefined if all may. */
export function podSecurityExemptions(config: ConfigDocuments): readonly string[] | undefined {
  const disabled = effectiveKubernetes(config).parts.apiServer.args['disable-admission-plugins'] ?? [];
  if (disabled.some((names) => names.split(',').includes('PodSecurity'))) return undefined;

  const plugins = [
    ...listAt(config.legacy, 'cluster', 'apiServer', 'admissionControl'),
    ...config.all('KubeAdmissionControlConfig'),
  ];
  const settings = mapAt(
    plugins.find((plugin) => textAt(plugin, 'name') === 'PodSecurity'),
    'configuration',
  );
  const isEnforced = (textAt(settings, 'defaults', 'enforce') || 'privileged') !== 'privileged';
  const exemptsUsers = textsAt(settings, 'exemptions', 'usernames').length > 0;

  return isEnforced && !exemptsUsers ? textsAt(settings, 'exemptions', 'namespaces') : undefined;
}

/** Reads the credentials that the user gives in place of a cluster file: a talosconfig, and perhaps a read-only kubeconfig. */
import { resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { readTextFile } from '../../base/text-file.ts';
import { readKubeconfigAccess, type ApiAccess } from '../../kubernetes/kubeconfig-access.ts';
import { inspectCertificate, keyMatchesCertificate, splitCertificates } from '../../pki/inspect.ts';
import { decodePem } from '../../secrets/bundle.ts';
import type { TalosContext } from '../../secrets/talosconfig.ts';
import type { Host } from '../environment/host.ts';
import { readNamedTalosContext } from '../import/talos-context.ts';

export interface AccessChoice {
  readonly talosconfig: string;
  readonly context?: string;
  /** Replace those of the context. */
  readonly endpoints?: readonly string[];
  readonly kubeconfig?: string;
}

export interface GivenAccess {
  readonly context: TalosContext;
  readonly contextName: string;
  readonly endpoints?: readonly string[];
  readonly kubeconfig?: ApiAccess;
  /** The flags that repeat the choice in a printed command. */
  readonly flags: readonly string[];
}

const KUBECONFIG_HINT =
  'Pass a kubeconfig whose current context has the cluster’s CA, and a ServiceAccount token or a client certificate.';

/** Contacts no machine. */
export async function readGivenAccess(host: Host, choice: AccessChoice): Promise<GivenAccess> {
  const { endpoints, kubeconfig } = choice;
  const { name, context } = await readNamedTalosContext(host, choice);
  host.redactor.add([context.key]);

  return {
    context,
    contextName: name,
    endpoints,
    kubeconfig: kubeconfig === undefined ? undefined : readLimitedKubeconfig(host, kubeconfig),
    flags: accessFlagsOf(choice),
  };
}

export function hasAdminRole({ crt }: TalosContext): boolean {
  return inspectCertificate(decodePem(crt)).organization.includes('os:admin');
}

function accessFlagsOf({ talosconfig, context, endpoints, kubeconfig }: AccessChoice): readonly string[] {
  return Object.entries({ talosconfig, context, endpoints: endpoints?.join(','), kubeconfig }).flatMap(
    ([flag, value]) => (value === undefined ? [] : [`--${flag}`, value]),
  );
}

function readLimitedKubeconfig({ cwd, redactor }: Host, file: string): ApiAccess {
  const path = resolve(cwd, file);
  const refuse = (why: string, hint = KUBECONFIG_HINT): never => {
    throw new IchorError('invalid-input', `the kubeconfig ${file} cannot be used: ${why}`, { hint });
  };
  const read = (other: string): string => readTextFile(other, other === path ? file : other);
  const access = readKubeconfigAccess({ path, read, refuse }, { isLimited: true });

  const { caPem, certPem, keyPem, headers } = access.credentials;
  const token = headers?.['authorization']?.replace('Bearer ', '');
  redactor.add([keyPem, token ?? ''].filter(Boolean));

  if (splitCertificates(caPem).length === 0) refuse('its certificate authority is not a PEM certificate');
  if (token !== undefined && !/^[!-~]+$/.test(token)) refuse('its token is empty, or has spaces or line breaks');
  if (certPem !== '' && !isKeyOf(keyPem, certPem)) refuse('its client certificate and key do not belong together');

  return access;
}

function isKeyOf(keyPem: string, certPem: string): boolean {
  try {
    return keyMatchesCertificate(keyPem, certPem);
  } catch {
    return false;
  }
}

/** How the API server of the store is reached: by the pod's service account, or by a kubeconfig. */
import { join, resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { describeFileError } from '../../base/file-trouble.ts';
import { textField } from '../../base/record.ts';
import { readTextFile } from '../../base/text-file.ts';
import { readKubeconfigAccess, withTokenFile, type ApiAccess } from '../../kubernetes/kubeconfig-access.ts';

type Env = Readonly<Record<string, string | undefined>>;

const ACCOUNT_FOLDER = '/var/run/secrets/kubernetes.io/serviceaccount';
const HINT =
  'In a pod, mount the token of its service account. Elsewhere, specify a kubeconfig in ICHOR_STORE_KUBECONFIG.';

/** Ignores `$KUBECONFIG`: its context changes with the user's work, and a lock taken in the wrong store protects nothing. */
export function readAccess(env: Env, cwd: string): ApiAccess {
  const kubeconfig = textField(env, 'ICHOR_STORE_KUBECONFIG');
  if (kubeconfig !== undefined)
    return readStoreKubeconfig(resolve(cwd, kubeconfig), textField(env, 'ICHOR_STORE_CONTEXT'));

  const host = textField(env, 'KUBERNETES_SERVICE_HOST');
  if (host === undefined)
    throw new IchorError('invalid-input', 'the state store is in Kubernetes, but no API server is known', {
      hint: HINT,
    });

  const folder = resolve(cwd, textField(env, 'ICHOR_STORE_ACCOUNT') ?? ACCOUNT_FOLDER);
  const credentials = { caPem: read(join(folder, 'ca.crt')), certPem: '', keyPem: '' };

  return {
    target: { host, port: Number(textField(env, 'KUBERNETES_SERVICE_PORT') ?? 443) },
    credentials: withTokenFile(credentials, () => read(join(folder, 'token'))),
  };
}

function readStoreKubeconfig(path: string, context: string | undefined): ApiAccess {
  const refuse = (
    why: string,
    hint = 'Correct the kubeconfig, or specify another one in ICHOR_STORE_KUBECONFIG.',
  ): never => {
    throw new IchorError('invalid-input', `the kubeconfig ${path} cannot be used for the state store: ${why}`, {
      hint,
    });
  };

  return readKubeconfigAccess({ path, context, read, refuse });
}

function read(path: string): string {
  try {
    return readTextFile(path, path);
  } catch (cause) {
    throw new IchorError(
      'secret-unavailable',
      `the state store cannot be used: ${path} cannot be read: ${describeFileError(cause)}`,
      {
        hint: HINT,
        cause,
      },
    );
  }
}

/**
 * Rules of the kubeconfig with which the API server calls a webhook (Talos' `config/types/k8s/kubeconfig.go`, 1.15). It is a secret, so no
 * message quotes it.
 */
import { fieldsOf, listField, textField, type Fields } from '../../../base/record.ts';
import { configValues } from '../../config-values.ts';
import { text, type Field } from '../field.ts';
import type { RuleContext } from '../rule.ts';

/** The keys that refer to a file or a program of the host. */
const HOST_KEYS = {
  cluster: ['certificate-authority'],
  user: ['client-certificate', 'client-key', 'tokenFile', 'exec', 'auth-provider'],
};

export function webhookKubeconfig(field: Field, context: RuleContext): void {
  const documents = configValues(text(field));
  if (documents === undefined) {
    context.error(field, 'the kubeconfig is not valid YAML');
    return;
  }

  const kubeconfig = fieldsOf(documents[0]);
  for (const [section, keys] of Object.entries(HOST_KEYS)) {
    const entries = listField(kubeconfig, `${section}s`).map((entry) => fieldsOf(fieldsOf(entry)[section]));
    for (const key of keys.filter((one) => entries.some((entry) => one in entry)))
      context.error(field, `the kubeconfig has ${key}, but the API server can use no file or program of the host`);
  }

  const current = entryNamed(kubeconfig, 'context', textField(kubeconfig, 'current-context'));
  const cluster = entryNamed(kubeconfig, 'cluster', textField(current, 'cluster'));
  if (!textField(cluster, 'server'))
    context.error(field, 'the kubeconfig needs a current-context whose cluster has a server');
}

function entryNamed(kubeconfig: Fields, section: string, name: string | undefined): Fields {
  const entries = listField(kubeconfig, `${section}s`).map(fieldsOf);
  return fieldsOf(entries.find((entry) => name !== undefined && entry['name'] === name)?.[section]);
}

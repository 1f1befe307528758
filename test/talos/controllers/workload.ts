/** The GitOps repository of the scenarios: a web server that answers with the content of a Secret, which SOPS has encrypted. */
import { execFileSync } from 'node:child_process';
import { stringify } from 'yaml';
import { buildReal } from '../../support/real.ts';

export const WORKLOAD_PATH = 'clusters/lab';

const metadata = { name: 'greeter', namespace: 'default' };
const labels = { app: 'greeter' };

const CONTAINER = {
  name: 'web',
  image: 'busybox',
  command: ['httpd', '-f', '-p', '8080', '-h', '/www'],
  readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 2 },
  volumeMounts: [{ name: 'page', mountPath: '/www' }],
};

const POD = {
  terminationGracePeriodSeconds: 1,
  containers: [CONTAINER],
  volumes: [{ name: 'page', secret: { secretName: metadata.name } }],
};

/** The repository's files by their paths. `recipient` is the public half of an age key. */
export async function workloadFiles(greeting: string, recipient: string): Promise<Readonly<Record<string, string>>> {
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata, stringData: { 'index.html': greeting } };
  const encrypt = ['encrypt', `--age=${recipient}`, '--encrypted-regex=^stringData$', '--filename-override=s.yaml'];
  const sops = await buildReal('sops');
  const deployment = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: POD } };
  const service = { selector: labels, ports: [{ port: 8080 }] };

  return {
    [`${WORKLOAD_PATH}/secret.yaml`]: execFileSync(sops, encrypt, { input: stringify(secret), encoding: 'utf8' }),
    [`${WORKLOAD_PATH}/deployment.yaml`]: stringify({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: deployment,
    }),
    [`${WORKLOAD_PATH}/service.yaml`]: stringify({ apiVersion: 'v1', kind: 'Service', metadata, spec: service }),
  };
}

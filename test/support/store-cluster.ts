/** A real API server with RBAC, to which the output of `ichor export deployment` was applied, and the account that its pods would have. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { parseAllDocuments } from 'yaml';
import { CommandFolder } from './cli-in-process.ts';
import { startRealKubernetes } from './real-kubernetes.ts';
import { real } from './real.ts';

export type StoreCluster = NonNullable<Awaited<ReturnType<typeof startStoreCluster>>>;

export async function startStoreCluster() {
  const program = real('kubectl');
  const server = program === undefined ? undefined : await startRealKubernetes({ isBare: true });
  if (program === undefined || server === undefined) return undefined;

  const folder = new CommandFolder();
  const kubectl = (args: readonly string[], input = '') =>
    spawnSync(program, ['--kubeconfig', server.kubeconfig, '--cache-dir', folder.path('cache'), ...args], {
      input,
      encoding: 'utf8',
      env: {},
    });
  const succeeding = (...call: Parameters<typeof kubectl>): string => {
    const { status, stdout, stderr } = kubectl(...call);
    if (status !== 0) throw new Error(`kubectl ${call[0].join(' ')}: ${stderr}`);
    return stdout;
  };
  const exported = async (...args: readonly string[]) => {
    const { stdout, stderr } = await folder.run([
      'export',
      'deployment',
      '--image',
      'registry.example/ichor:1',
      ...args,
    ]);
    if (stdout === '') throw new Error(stderr);

    return { text: stdout, objects: parseAllDocuments(stdout).map((one) => one.toJS()) };
  };

  return {
    ...server,
    kubectl,
    exported,
    /** Applies the manifests, and gives what their pods would get. */
    async deploy(namespace: string, ...args: readonly string[]) {
      const { text, objects } = await exported('--namespace', namespace, ...args);
      succeeding(['apply', '--server-side', '--warnings-as-errors', '-f', '-'], text);
      const { template } = objects.find(({ kind }) => kind === 'Deployment').spec;
      const account = folder.path(namespace);
      mkdirSync(account);
      writeFileSync(`${account}/ca.crt`, server.credentials.caPem);

      /** As the kubelet does it. */
      const setToken = (token: string): void => {
        writeFileSync(`${account}/next`, token);
        renameSync(`${account}/next`, `${account}/token`);
      };
      const token = succeeding(['create', 'token', template.spec.serviceAccountName, '--namespace', namespace]).trim();
      setToken(token);
      const [container] = template.spec.containers;
      const env = {
        KUBERNETES_SERVICE_HOST: '127.0.0.1',
        KUBERNETES_SERVICE_PORT: String(server.port),
        ICHOR_STORE_ACCOUNT: account,
      };
      const store: string = container.env.find(({ name }: { name: string }) => name === 'ICHOR_STORE').value;

      return { objects, template, container, env, store, token, setToken };
    },
    async close() {
      await server.close();
      folder.remove();
    },
  };
}

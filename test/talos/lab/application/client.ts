/** Deploys and questions the witness application with kubectl and curl. None of Ichor's code takes part. */
import { randomBytes } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RealCluster } from '../../cluster/cluster.ts';
import { at, isReady, listAt } from '../fields.ts';
import { applicationObjects, CALL_API, FILE, GREETING, keeper, NAMESPACE, NODE_PORT, visit } from './objects.ts';

/** How long Kubernetes may take to start pods on busy processors. */
const PATIENCE_MS = 180_000;
/** Short, because the kubelet renews a refused token sooner or later. */
const TOKEN_PATIENCE_MS = 45_000;

export interface ReadyNode {
  readonly name: string;
  readonly address: string;
  readonly isControlPlane: boolean;
}

type Cluster = Pick<RealCluster, 'output' | 'folder'>;

export class ApplicationClient {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  readyNodes(): Promise<readonly ReadyNode[]> {
    return retry('no Node is Ready', async () => {
      const nodes = (await this.#list('nodes')).filter(isReady).map((node) => ({
        name: String(at(node, 'metadata', 'name')),
        address: String(at(node, 'status', 'addresses', 0, 'address')),
        isControlPlane: at(node, 'metadata', 'labels', 'node-role.kubernetes.io/control-plane') !== undefined,
      }));
      if (nodes.length === 0) throw new Error('the API lists none');

      return nodes;
    });
  }

  deploy(): Promise<void> {
    return this.#apply(applicationObjects());
  }

  pinTo(node: string): Promise<void> {
    return this.#apply([keeper(node)]);
  }

  async writeFile(): Promise<void> {
    await retry('the pinned pod cannot write', () => this.#runIn('keeper', `echo '${GREETING}' > ${FILE}`));
  }

  async restartCaller(): Promise<void> {
    await retry('a pod cannot be deleted', () => this.#kubectl('delete', 'pods', '--selector=app=caller'));
  }

  async expectSecret(): Promise<void> {
    const [secret] = await retry('the Secret cannot be read', () => this.#list('secrets'));
    if (at(secret, 'data', 'index.html') !== btoa(GREETING)) throw new Error('witness: the Secret is lost');
  }

  expectReplicas(): Promise<void> {
    return retry('not all pods are ready', async () => {
      const unready = (await this.#list('deployments')).filter(
        (one) =>
          at(one, 'status', 'observedGeneration') !== at(one, 'metadata', 'generation') ||
          ['readyReplicas', 'updatedReplicas'].some((key) => at(one, 'status', key) !== at(one, 'spec', 'replicas')),
      );
      if (unready.length > 0) throw new Error(unready.map((one) => at(one, 'metadata', 'name')).join(', '));
    });
  }

  async expectFile(): Promise<void> {
    const text = await retry('the pinned pod does not run', () => this.#runIn('keeper', `cat ${FILE} 2>&1 || true`));
    if (text.trim() !== GREETING) throw new Error(`witness: the pinned pod's file is lost: ${text}`);
  }

  /** BusyBox cannot speak TLS 1.3, so curl presents the running pod's token to each API server. */
  async expectToken(nodes: readonly ReadyNode[]): Promise<void> {
    const call = async (): Promise<void> => {
      const token = await retry('a pod cannot reach the API', () => this.#runIn('caller', CALL_API));
      for (const { address } of nodes.filter(({ isControlPlane }) => isControlPlane))
        await this.#curl('--insecure', '--oauth2-bearer', token, `https://${address}:6443/api`);
    };
    await retry("a pod's service account token is refused", call, TOKEN_PATIENCE_MS);
  }

  /** A new pod on each of these nodes must reach a new Service by name. */
  async expectNewService(nodes: readonly ReadyNode[]): Promise<void> {
    const name = `visit-${randomBytes(3).toString('hex')}`;
    await this.#apply(
      visit(
        name,
        nodes.map((node) => node.name),
      ),
    );
    const pods = await retry('new pods do not run', async () => {
      const all = await this.#list('pods', `--selector=visit=${name}`);
      const ended = all.filter((pod) => endOf(pod) !== undefined);
      if (ended.length < nodes.length) throw new Error(JSON.stringify(all.map((pod) => at(pod, 'status'))));
      return ended;
    });
    await retry('pods cannot be deleted', () =>
      this.#kubectl('delete', 'pods,services', '--selector=visit', '--wait=false'),
    );
    const failures = pods
      .filter((pod) => at(endOf(pod), 'exitCode') !== 0)
      .map((pod) => [at(pod, 'spec', 'nodeName'), at(endOf(pod), 'message') ?? 'no answer'].map(String).join(': '));
    if (failures.length > 0)
      throw new Error(`witness: a new pod does not reach a new Service by name:\n${failures.join('\n')}`);
  }

  /** Without this check, a page that is never served would hide every outage. */
  expectPage(nodes: readonly ReadyNode[]): Promise<void> {
    const fault = `the page is not served by ${nodes.map(({ name }) => name).join(' or ')}`;
    return retry(fault, () => Promise.any(nodes.map(({ address }) => this.request(address))));
  }

  /** Requests the page from outside, at a node's port. */
  async request(address: string): Promise<void> {
    const url = `http://${address}:${NODE_PORT}/cgi-bin/front`;
    const page = await this.#curl(url);
    if (page.trim() !== GREETING) throw new Error(`${url} answers ${JSON.stringify(page)}`);
  }

  async #apply(items: readonly object[]): Promise<void> {
    const file = join(this.#cluster.folder, 'witness.json');
    writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    const flags = ['--server-side', '--force-conflicts', '--validate=false', `--filename=${file}`];
    await retry('objects are refused', () => this.#kubectl('apply', ...flags));
  }

  #curl(...args: readonly string[]): Promise<string> {
    return this.#cluster.output(
      'curl',
      '--fail',
      '--silent',
      '--show-error',
      '--noproxy',
      '*',
      '--max-time',
      '4',
      ...args,
    );
  }

  #runIn(deployment: string, script: string): Promise<string> {
    return this.#kubectl('exec', `deployment/${deployment}`, '--', 'sh', '-c', script);
  }

  async #list(...args: readonly string[]): Promise<readonly unknown[]> {
    return listAt(JSON.parse(await this.#kubectl('get', ...args, '--output=json')), 'items');
  }

  #kubectl(...args: readonly string[]): Promise<string> {
    return this.#cluster.output('timeout', '40', 'kubectl', `--namespace=${NAMESPACE}`, ...args);
  }
}

function endOf(pod: unknown): unknown {
  return at(pod, 'status', 'containerStatuses', 0, 'state', 'terminated');
}

async function retry<T>(fault: string, attempt: () => Promise<T>, patienceMs = PATIENCE_MS): Promise<T> {
  const deadline = Date.now() + patienceMs;
  for (;;) {
    try {
      return await attempt();
    } catch (cause) {
      if (Date.now() > deadline) throw new Error(`witness: ${fault}: ${String(cause)}`, { cause });
    }
    await wait(1_500);
  }
}

/**
 * A real kube-apiserver over a real etcd on loopback ports of its own, with its controllers and its scheduler. There is no kubelet: kwok reports of
 * every Node that it is Ready, and of every pod on it that it runs, or has ended where it belongs to a Job.
 */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { KubernetesCredentials, KubernetesSession } from '../../src/kubernetes/port.ts';
import { createSocketKubernetesConnector } from '../../src/kubernetes/sockets.ts';
import { createAuthority } from '../../src/pki/authority.ts';
import { issueKubernetesClientCertificate, issueServerCertificate } from '../../src/pki/issue.ts';
import { wallClock, systemRandom } from '../../src/base/system.ts';
import { POD_SECURITY } from '../../src/talos/generate/policies.ts';
import { freePort } from './free-port.ts';
import { kwokStages } from './kwok-stages.ts';
import { poll } from './poll.ts';
import { real } from './real.ts';

export interface RealKubernetes {
  /** Administrator; another name of the program makes no other user. */
  session(): KubernetesSession;
  /** Path of a kubeconfig for real clients. */
  readonly kubeconfig: string;
  /** The path of etcd's database file. */
  readonly database: string;
  readonly port: number;
  readonly credentials: KubernetesCredentials;
  close(): Promise<void>;
}

/** Undefined, and noted as skipped, where one of the programs is not installed. `isBare`: only etcd and the API server run. */
export async function startRealKubernetes({ isBare = false } = {}): Promise<RealKubernetes | undefined> {
  const programs = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kwok-0.8.0'].map((name) =>
    real(name),
  );
  const [etcd, apiServer, controllers, scheduler, kwok] = programs;
  if (etcd === undefined || apiServer === undefined) return undefined;
  if (controllers === undefined || scheduler === undefined || kwok === undefined) return undefined;

  const folder = await mkdtemp(join(tmpdir(), 'ichor-kubernetes-'));
  const children: Child[] = [];
  const close = async (): Promise<void> => {
    for (const child of children.toReversed()) await child.end();
    await rm(folder, { recursive: true, force: true });
  };

  try {
    const clients = await freePort();
    const peers = await freePort();
    const port = await freePort();
    const url = `http://127.0.0.1:${clients}`;
    const data = ['--data-dir', join(folder, 'etcd'), '--unsafe-no-fsync'];
    const listen = ['--listen-client-urls', url, '--advertise-client-urls', url];
    children.push(start(etcd, [...data, ...listen, '--listen-peer-urls', `http://127.0.0.1:${peers}`]));
    const { credentials, kubeconfig } = await writePki(folder, port);
    children.push(start(apiServer, apiServerArguments(folder, url, port)));
    const connector = createSocketKubernetesConnector({
      clock: wallClock,
      dialer: { dial: () => ({ host: '127.0.0.1', port }) },
    });
    const session = (): KubernetesSession => connector.connect({ host: '127.0.0.1', port }, credentials);
    await untilReady(session(), children);
    const database = join(folder, 'etcd/member/snap/db');
    if (isBare) return { session, kubeconfig, database, port, credentials, close };

    const component = async (path: string, ...args: readonly string[]): Promise<void> => {
      const secure = ['--bind-address=127.0.0.1', `--secure-port=${await freePort()}`, `--cert-dir=${folder}`];
      children.push(start(path, ['--kubeconfig', kubeconfig, '--leader-elect=false', ...secure, ...args]));
    };
    await component(controllers, `--service-account-private-key-file=${join(folder, 'sa.key')}`);
    await component(scheduler);
    children.push(startKwok(kwok, folder, kubeconfig));

    return { session, kubeconfig, database, port, credentials, close };
  } catch (reason) {
    await close();
    throw reason;
  }
}

function startKwok(program: string, folder: string, kubeconfig: string): Child {
  const stages = join(folder, 'stages.yaml');
  writeFileSync(stages, kwokStages(spawnSync(program, ['stages'], { encoding: 'utf8' }).stdout));
  const nodes = ['--manage-all-nodes=true', '--node-lease-duration-seconds=40'];
  return start(program, ['--kubeconfig', kubeconfig, '--config', stages, ...nodes]);
}

/** As Talos has it: no privileged pods outside of kube-system, unless the namespace says so. */
const ADMISSION = {
  apiVersion: 'apiserver.config.k8s.io/v1',
  kind: 'AdmissionConfiguration',
  plugins: [{ name: 'PodSecurity', configuration: POD_SECURITY }],
};

function apiServerArguments(folder: string, etcd: string, port: number): readonly string[] {
  const file = (name: string): string => join(folder, name);
  return [
    `--etcd-servers=${etcd}`,
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    `--secure-port=${port}`,
    `--cert-dir=${folder}`,
    `--tls-cert-file=${file('server.crt')}`,
    `--tls-private-key-file=${file('server.key')}`,
    `--client-ca-file=${file('ca.crt')}`,
    '--service-cluster-ip-range=10.96.0.0/16',
    '--service-account-issuer=https://kubernetes.default.svc',
    `--service-account-key-file=${file('sa.pub')}`,
    `--service-account-signing-key-file=${file('sa.key')}`,
    '--authorization-mode=RBAC',
    '--allow-privileged=true',
    // With an etcd before 3.4.25 a client that lists by a watch waits for the next change: the first pods would run after half a minute.
    '--feature-gates=WatchList=false',
    '--disable-admission-plugins=ServiceAccount',
    `--admission-control-config-file=${file('admission.json')}`,
    '--endpoint-reconciler-type=none',
  ];
}

async function writePki(
  folder: string,
  port: number,
): Promise<{ readonly credentials: KubernetesCredentials; readonly kubeconfig: string }> {
  const issue = { now: new Date(), random: systemRandom };
  const authority = await createAuthority({ ...issue, algorithm: 'ecdsa-p256', organization: 'kubernetes' });
  const server = await issueServerCertificate(authority, {
    ...issue,
    dnsNames: ['kubernetes'],
    ipAddresses: ['127.0.0.1'],
  });
  const client = await issueKubernetesClientCertificate(authority, issue);
  const account = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
  });
  const base64 = (text: string): string => Buffer.from(text).toString('base64');
  const kubeconfig = {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'real',
    contexts: [{ name: 'real', context: { cluster: 'real', user: 'admin' } }],
    clusters: [
      {
        name: 'real',
        cluster: { server: `https://127.0.0.1:${port}`, 'certificate-authority-data': base64(authority.crt) },
      },
    ],
    users: [
      { name: 'admin', user: { 'client-certificate-data': base64(client.crt), 'client-key-data': base64(client.key) } },
    ],
  };
  const files = {
    'ca.crt': authority.crt,
    'server.crt': server.crt,
    'server.key': server.key,
    'sa.pub': account.publicKey,
    'sa.key': account.privateKey,
    kubeconfig: JSON.stringify(kubeconfig),
    'admission.json': JSON.stringify(ADMISSION),
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text, { mode: 0o600 });

  return {
    credentials: { caPem: authority.crt, certPem: client.crt, keyPem: client.key },
    kubeconfig: join(folder, 'kubeconfig'),
  };
}

interface Child {
  /** What it said last, once it has ended by itself. */
  failure(): string | undefined;
  end(): Promise<void>;
}

function start(program: string, args: readonly string[]): Child {
  const child: ChildProcess = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  let said = '';
  child.stderr?.on('data', (chunk: Buffer) => {
    said = (said + chunk.toString()).slice(-4_000);
  });
  const ended = new Promise<void>((resolve) => void child.once('close', () => resolve()));

  return {
    failure: () => (child.exitCode === null ? undefined : `${program} ended with ${child.exitCode}:\n${said}`),
    end() {
      child.kill('SIGKILL');
      return ended;
    },
  };
}

async function untilReady(session: KubernetesSession, children: readonly Child[]): Promise<void> {
  await poll(
    'kube-apiserver to be ready',
    async () => {
      const failure = children.map((child) => child.failure()).find((text) => text !== undefined);
      if (failure !== undefined) throw new Error(failure);

      const isReady = await session.ready().then(
        () => true,
        () => false,
      );

      return isReady;
    },
    { intervalMs: 100 },
  );
  session.close();
}

/** The APIs of a running `ichor sim`, with the sandbox's `secrets.yaml`: for what a test changes behind Ichor's back, or looks up. */
import { readFileSync } from 'node:fs';
import type { KubernetesSession } from '../../src/kubernetes/port.ts';
import { createSocketKubernetesConnector } from '../../src/kubernetes/sockets.ts';
import { issueKubernetesClientCertificate, issueTalosClientCertificate } from '../../src/pki/issue.ts';
import { decodePair, decodePem, parseBundle } from '../../src/secrets/bundle.ts';
import { wallClock, systemRandom } from '../../src/base/system.ts';
import type { TalosNodeSession } from '../../src/talos-api/port.ts';
import { createTalosConnector } from '../../src/talos-api/sockets.ts';
import { createWorldDialer } from '../../src/base/world.ts';
import type { Sandbox, Simulator } from './cli.ts';

interface Target {
  readonly sandbox: Sandbox;
  readonly simulator: Simulator;
  readonly host: string;
}

export async function withKubernetes<T>(target: Target, ask: (session: KubernetesSession) => Promise<T>): Promise<T> {
  const { certs, issue, network } = partsOf(target);
  const { crt, key } = await issueKubernetesClientCertificate(decodePair(certs.k8s), issue);
  const credentials = { caPem: decodePem(certs.k8s.crt), certPem: crt, keyPem: key };
  const session = createSocketKubernetesConnector(network).connect({ host: target.host, port: 6443 }, credentials);
  return ask(session).finally(() => session.close());
}

export async function withTalos<T>(target: Target, ask: (session: TalosNodeSession) => Promise<T>): Promise<T> {
  const { certs, issue, network } = partsOf(target);
  const { crt, key } = await issueTalosClientCertificate(decodePair(certs.os), { ...issue, roles: ['os:admin'] });
  const credentials = { caPem: decodePem(certs.os.crt), certPem: crt, keyPem: key };
  const { host } = target;
  const session = createTalosConnector(network).secure({ node: host, host, port: 50_000 }, credentials);
  return ask(session).finally(() => session.close());
}

function partsOf({ sandbox, simulator }: Target) {
  return {
    certs: parseBundle(readFileSync(sandbox.path('secrets.yaml'), 'utf8')).certs,
    issue: { now: new Date(), random: systemRandom, ttlMs: 24 * 3_600_000 },
    network: { clock: wallClock, dialer: createWorldDialer(simulator.world) },
  };
}

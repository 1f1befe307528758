/** The Kubernetes API of a running `ichor sim`, for what a test puts into the cluster or looks up there. */
import { readFileSync } from 'node:fs';
import type { KubernetesSession } from '../../src/kubernetes/port.ts';
import { createSocketKubernetesConnector } from '../../src/kubernetes/sockets.ts';
import { issueKubernetesClientCertificate } from '../../src/pki/issue.ts';
import { decodePair, decodePem, parseBundle } from '../../src/secrets/bundle.ts';
import { createSystemClock, systemRandom } from '../../src/system.ts';
import { createWorldDialer } from '../../src/world.ts';
import type { Sandbox, Simulator } from './cli.ts';

/** With the sandbox's `secrets.yaml`. */
export async function withKubernetes<T>(
  { sandbox, simulator, host }: { readonly sandbox: Sandbox; readonly simulator: Simulator; readonly host: string },
  ask: (session: KubernetesSession) => Promise<T>,
): Promise<T> {
  const { k8s } = parseBundle(readFileSync(sandbox.path('secrets.yaml'), 'utf8')).certs;
  const issue = { now: new Date(), random: systemRandom, ttlMs: 24 * 3_600_000 };
  const admin = await issueKubernetesClientCertificate(decodePair(k8s), issue);
  const connector = createSocketKubernetesConnector({
    clock: createSystemClock(),
    dialer: createWorldDialer(simulator.world),
  });
  const session = connector.connect(
    { host, port: 6443 },
    { caPem: decodePem(k8s.crt), certPem: admin.crt, keyPem: admin.key },
  );
  try {
    return await ask(session);
  } finally {
    session.close();
  }
}

/** A cluster that another tool has made, and a folder with an os:reader talosconfig and a token of the guide's role. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { inProcessPorts } from '../../src/app/environment/in-process-ports.ts';
import { systemRandom } from '../../src/base/system.ts';
import type { KubernetesSession, Manifest } from '../../src/kubernetes/port.ts';
import { decodePem } from '../../src/secrets/bundle.ts';
import { kubernetesIdentity } from '../../src/secrets/client-identity.ts';
import { createInProcessNetwork } from '../../src/sim/transports/in-process.ts';
import type { ForeignSetup } from './foreign-cluster.ts';
import { grantReaderRole, kubeconfigText, readerToken } from './reader-access.ts';
import { open, PLANES } from './talosconfig-folder.ts';

export const READER = '--talosconfig reader --kubeconfig kubeconfig';

export async function openAsReader(setup: ForeignSetup, role?: Manifest) {
  const opened = await open(setup);
  const { simulation, bundle, folder, contextOf } = opened;
  const { kubernetes } = inProcessPorts(simulation, createInProcessNetwork(simulation));
  const identity = await kubernetesIdentity(bundle, { now: new Date(), random: systemRandom, ttlMs: 86_400_000 });
  const admin: KubernetesSession = kubernetes.connect({ host: PLANES[0] ?? '', port: 6443 }, identity);
  await grantReaderRole(admin.objects, role);

  const token = readerToken(decodePem(bundle.certs.k8sserviceaccount.key), setup.endpoint);
  const writeFile = (name: string, text: string): void => writeFileSync(join(folder, name), text);
  const writeKubeconfig = (user: object): void =>
    writeFile(
      'kubeconfig',
      kubeconfigText({ server: setup.endpoint, 'certificate-authority-data': bundle.certs.k8s.crt }, user),
    );
  writeKubeconfig({ token });
  writeFile(
    'reader',
    stringify({ context: 'reader@plain', contexts: { 'reader@plain': await contextOf({ roles: ['os:reader'] }) } }),
  );

  return {
    ...opened,
    admin,
    token,
    writeFile,
    writeKubeconfig,
    read: (command: string) => opened.run(`${command} ${READER}`),
  };
}

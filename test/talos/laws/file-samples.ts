/** The samples of files that Talos replaces while a program keeps the old one. In a larger batch, the restarts for other samples hide that. */
import { once } from 'node:events';
import { expect } from 'vitest';
import { systemRandom } from '../../../src/base/system.ts';
import { createAuthority } from '../../../src/pki/authority.ts';
import { issueServerCertificate } from '../../../src/pki/issue.ts';
import type { PemPair } from '../../../src/pki/pem.ts';
import { SITE } from '../cluster/site.ts';
import type { Lab } from '../lab/lab.ts';
import { document, sample, type Sample } from './sample.ts';

const PRIVATE_REGISTRY = { name: 'tls.lab.test', address: SITE.registry.address, port: 5443 };

const REGISTRY_CA = await newAuthority('registry');
const OTHER_CA = await newAuthority('other');

export const FILE_SAMPLES: readonly Sample[] = [
  sample(
    'StaticHostConfig',
    /^(file|process \w+) \/etc\/hosts/,
    (name) => document('StaticHostConfig', { name, hostnames: ['git.lab.test'] }),
    ['10.5.0.201', '10.5.0.202'],
  ),
  {
    ...sample(
      'TrustedRootsConfig',
      /^use TrustedRootsConfig|\/etc\/ssl\/certs/,
      ({ crt }) => document('TrustedRootsConfig', { name: 'private', certificates: crt }),
      [REGISTRY_CA, OTHER_CA],
    ),
    says: /trusted CAs/,
    covers: /^use /,
    prerequisite: document('RegistryMirrorConfig', {
      name: PRIVATE_REGISTRY.name,
      endpoints: [{ url: `https://${PRIVATE_REGISTRY.address}:${PRIVATE_REGISTRY.port}` }],
      skipFallback: true,
    }),
    use: pullOverTls,
  },
];

function newAuthority(commonName: string): Promise<PemPair> {
  return createAuthority({ algorithm: 'ecdsa-p256', commonName, now: new Date(), random: systemRandom });
}

/** The registry has no image, so a pull that trusts its certificate ends with "not found". */
async function pullOverTls(lab: Lab, nodeName: string): Promise<string> {
  const kubectl = (...args: readonly string[]): Promise<string> =>
    lab.real.output('kubectl', '--namespace=kube-system', ...args);
  const spec = { nodeName, hostNetwork: true, tolerations: [{ operator: 'Exists' }] };
  const stopRegistry = await startEmptyRegistry(lab);
  let message = '';

  try {
    await kubectl('run', 'puller', `--image=${PRIVATE_REGISTRY.name}/app:1`, `--overrides=${JSON.stringify({ spec })}`);
    await lab.eventually(async () => {
      message = await kubectl('get', 'pod/puller', '--output=jsonpath={.status.containerStatuses[0].state.waiting}');
      expect(message).toMatch(/x509|not found/);
    });
  } finally {
    await kubectl('delete', 'pod/puller', '--ignore-not-found');
    await stopRegistry();
  }

  return message.includes('x509') ? 'the certificate is refused' : 'the certificate is trusted';
}

async function startEmptyRegistry({ real }: Lab): Promise<() => Promise<unknown>> {
  const { address, port } = PRIVATE_REGISTRY;
  const { crt, key } = await issueServerCertificate(REGISTRY_CA, {
    dnsNames: [],
    ipAddresses: [address],
    now: new Date(),
    random: systemRandom,
  });
  const script = `require('node:https')
    .createServer(${JSON.stringify({ cert: crt, key })}, (_, response) => response.writeHead(404).end())
    .listen(${port}, '${address}', () => console.log('listening'));
    process.stdin.resume().on('end', () => process.exit());`;

  const server = real.spawn([process.execPath, '--eval', script], ['pipe', 'pipe', 'inherit']);
  const ended = once(server, 'exit');
  await Promise.race([once(server.stdout ?? server, 'data'), ended]);

  return () => {
    server.stdin?.end();
    return ended;
  };
}

/** A small simulated cluster whose network, endpoint and size a test changes. */
import { sign } from 'node:crypto';
import { readPrivateKey } from '../../src/pki/keys.ts';
import { decodePem } from '../../src/secrets/bundle.ts';
import { isAuthenticated } from '../../src/sim/cluster/other-users.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from './example-world.ts';

export interface HomeLab {
  readonly talos?: string;
  readonly planes?: number;
  readonly workers?: number;
  /** The first three bytes of every address. cp-N has .1N, w-N .2N, and the VIP .100. */
  readonly net?: string;
  /** Without one, cp-1 is the endpoint. */
  readonly hasVip?: boolean;
  readonly nodes?: Readonly<Record<string, object>>;
  readonly patches?: readonly object[];
}

export function homeLab(lab: HomeLab, options: WorldOptions = {}): Promise<OperatorWorld> {
  const { talos = 'v1.13.9', planes = 3, workers = 0, net = '10.0.4', hasVip = planes > 1, patches = [] } = lab;
  const group = (prefix: string, role: string, length: number, first: number) =>
    Array.from({ length }, (_, index) => {
      const name = `${prefix}-${index + 1}`;
      const id = first + index;
      const machine = { platform: 'metal', mac: `00:23:24:00:00:${id}`, install: { disk: { serial: `S${id}` } } };
      return [name, { role, address: `${net}.${id}`, ...machine, ...lab.nodes?.[name] }];
    });
  const file = {
    ichor: 1,
    name: 'home',
    endpoint: `https://${net}.${hasVip ? 100 : 11}:6443`,
    talos,
    kubernetes: 'v1.34.1',
    secrets: 'secrets.yaml',
    scheduling: true,
    network: {
      subnet: `${net}.0/24`,
      gateway: `${net}.1`,
      nameservers: [`${net}.1`],
      vip: hasVip ? `${net}.100` : undefined,
    },
    nodes: Object.fromEntries([...group('cp', 'controlplane', planes, 11), ...group('w', 'worker', workers, 21)]),
    patches,
  };

  return operatorWorld({ text: JSON.stringify(file, undefined, 2) }, options);
}

/** The machines whose API server accepts a service account token with this issuer and audience. */
export function acceptingToken(
  { bundle, simulation }: OperatorWorld,
  iss: string,
  aud: string = iss,
): readonly string[] {
  const key = readPrivateKey(decodePem(bundle.certs.k8sserviceaccount.key));
  const signed = [{}, { iss, aud: [aud] }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  const signature = sign('sha256', Buffer.from(signed), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url');
  const headers = { authorization: `Bearer ${signed}.${signature}` };

  return simulation.names.filter((name) => isAuthenticated(simulation.view(name), { headers }));
}

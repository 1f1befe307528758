/** Reads the certificates of a node's services. The resources also contain private keys, which are never returned. */
import { parse } from 'yaml';
import { splitCertificates } from '../../pki/inspect.ts';
import { listAt, textAt } from '../../talos/effective/accessors.ts';
import { isTalosError } from '../errors.ts';
import type { CallOptions, TalosNodeSession } from '../port.ts';

export interface NodeCertificate {
  readonly name: string;
  readonly pem: string;
  /** When the certificate is renewed: automatically, at boot, or when Talos restarts the kubelet. */
  readonly renewal: 'itself' | 'boot' | 'restart';
}

type Field = readonly [name: string, field: string];

const NODE_CERTIFICATES = [['ApiCertificates', 'api', 'itself', [['Talos API', 'server']]]] as const;
const CONTROL_PLANE_CERTIFICATES = [
  ['TrustdCertificates', 'trustd', 'itself', [['trustd', 'server']]],
  [
    'EtcdSecrets',
    'etcd',
    'boot',
    [
      ['etcd server', 'etcd'],
      ['etcd peer', 'etcdPeer'],
      ['etcd client of API server', 'etcdAPIServer'],
    ],
  ],
  [
    'KubernetesDynamicCerts',
    'k8s-dynamic-certs',
    'itself',
    [
      ['API server', 'apiServer'],
      ['API server to kubelet', 'apiServerKubeletClient'],
      ['front proxy', 'frontProxy'],
    ],
  ],
  [
    'KubernetesSecrets',
    'k8s-certs',
    'itself',
    [
      ['controller-manager', 'controllerManagerKubeconfig'],
      ['scheduler', 'schedulerKubeconfig'],
    ],
  ],
] as const;

const PKI = '/var/lib/kubelet/pki';

/** Returns the certificates issued so far. A node that is still joining has fewer. */
export async function readNodeCertificates(
  session: TalosNodeSession,
  isControlPlane: boolean,
  options: CallOptions,
): Promise<readonly NodeCertificate[]> {
  const resources = [...NODE_CERTIFICATES, ...(isControlPlane ? CONTROL_PLANE_CERTIFICATES : [])].map(
    async ([type, id, renewal, fields]) => {
      const resource = await session.getResource(
        { namespace: 'secrets', type: `${type}.secrets.talos.dev`, id },
        options,
      );
      return fields.flatMap(([name, field]: Field) => {
        const pem = certificateAt(resource?.spec, field);
        return pem === undefined ? [] : { name, pem, renewal };
      });
    },
  );
  const file = async (
    name: string,
    path: string,
    renewal: NodeCertificate['renewal'],
  ): Promise<NodeCertificate | undefined> => {
    const bytes = await session.readFile(`${PKI}/${path}`, options).catch((reason: unknown) => {
      if (isTalosError(reason, 'not-found') || /no such file/.test(String(reason))) return undefined;
      throw reason;
    });
    const [pem] = splitCertificates(Buffer.from(bytes ?? []).toString('utf8'));
    return pem === undefined ? undefined : { name, pem, renewal };
  };
  const kubelet = [
    file('kubelet client', 'kubelet-client-current.pem', 'itself'),
    file('kubelet serving', 'kubelet-server-current.pem', 'itself').then(
      (signed) => signed ?? file('kubelet serving', 'kubelet.crt', 'restart'),
    ),
  ];

  return (await Promise.all([...resources, ...kubelet])).flat().filter((one) => one !== undefined);
}

/** The field is `{crt, key}`, or a kubeconfig as text. */
function certificateAt(spec: unknown, field: string): string | undefined {
  const kubeconfig = textAt(spec, field);
  const encoded =
    kubeconfig === undefined
      ? textAt(spec, field, 'crt')
      : textAt(listAt(parse(kubeconfig, { logLevel: 'silent' }), 'users')[0], 'user', 'client-certificate-data');
  return splitCertificates(Buffer.from(encoded ?? '', 'base64').toString('utf8'))[0];
}

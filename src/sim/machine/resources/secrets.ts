/** The resources with a node's own certificates (siderolabs/talos controllers/secrets). Their keys are left out. */
import { datedCertificate, DAY_MS, YEAR_MS } from '../own-certificates.ts';
import { singleResource, type Projection, type RunningView } from './resource.ts';

function pair(view: RunningView, lifetimeMs: number, renewMs?: number): { readonly crt: string; readonly key: string } {
  return { crt: Buffer.from(datedCertificate(view, lifetimeMs, renewMs)).toString('base64'), key: '' };
}

function isControlPlane({ run }: RunningView): boolean {
  return run.config?.facts.isComplete === true && run.config.facts.role === 'controlplane';
}

export const SECRET_PROJECTIONS: Readonly<Record<string, Projection>> = {
  'ApiCertificates.secrets.talos.dev': (view) =>
    view.run.api.kind === 'secure'
      ? singleResource('api', 'secrets.APIController', { server: pair(view, DAY_MS, DAY_MS / 2) })
      : [],
  'TrustdCertificates.secrets.talos.dev': (view) =>
    isControlPlane(view)
      ? singleResource('trustd', 'secrets.TrustdController', { server: pair(view, DAY_MS, DAY_MS / 2) })
      : [],
  'EtcdSecrets.secrets.talos.dev'(view) {
    const made = pair(view, 10 * YEAR_MS);
    return isControlPlane(view)
      ? singleResource('etcd', 'secrets.EtcdController', {
          etcd: made,
          etcdPeer: made,
          etcdAdmin: made,
          etcdAPIServer: made,
        })
      : [];
  },
  'KubernetesDynamicCerts.secrets.talos.dev'(view) {
    const made = pair(view, YEAR_MS, YEAR_MS / 2);
    const spec = { apiServer: made, apiServerKubeletClient: made, frontProxy: made };
    return isControlPlane(view)
      ? singleResource('k8s-dynamic-certs', 'secrets.KubernetesDynamicCertsController', spec)
      : [];
  },
  'KubernetesSecrets.secrets.talos.dev'(view) {
    const kubeconfig = JSON.stringify({
      users: [{ user: { 'client-certificate-data': pair(view, YEAR_MS, YEAR_MS / 2).crt } }],
    });
    const spec = { schedulerKubeconfig: kubeconfig, controllerManagerKubeconfig: kubeconfig };
    return isControlPlane(view) ? singleResource('k8s-certs', 'secrets.KubernetesController', spec) : [];
  },
};

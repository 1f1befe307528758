/** The simulated behaviours of CAs, tokens and keys, and the evidence for each. */
import type { Behaviour } from '../behaviours.ts';

const CONTROLLERS = 'siderolabs/talos internal/app/machined/pkg/controllers';

export const SECRET_BEHAVIOURS: readonly Behaviour[] = [
  {
    name: 'worker-trust',
    what: 'A worker gets its certificate and its trusted client CAs from trustd, at boot and when its CAs or token change. Its token must match the single token that trustd accepts.',
    mark: 'read in source',
    source: `${CONTROLLERS}/secrets/api.go; internal/app/trustd/main.go`,
  },
  {
    name: 'trustd-token',
    what: 'trustd rejects a wrong token with Unauthenticated before it reads the request.',
    mark: 'read in source',
    source: 'siderolabs/talos pkg/grpc/middleware/auth/basic/token.go; internal/app/trustd/internal/reg/reg.go',
  },
  {
    name: 'kubernetes-secrets',
    what: 'A changed Kubernetes secret restarts all static pods. A changed CA or bootstrap token also restarts the kubelet. An API server trusts the CAs and keys that it started with.',
    mark: 'read in source',
    source: `${CONTROLLERS}/k8s/control_plane_static_pod.go, kubelet_service.go`,
  },
  {
    name: 'kubelet-ca',
    what: "A kubelet whose CA is no longer accepted joins again with the bootstrap token. This works only while the token's Secret exists.",
    mark: 'read in source',
    source: `${CONTROLLERS}/k8s/kubelet_service.go refreshKubeletCerts`,
  },
  {
    name: 'etcd-ca',
    what: 'An etcd member keeps the CA that it started with. It is down while its config or most of its peers have a different CA.',
    mark: 'read in source',
    source: `${CONTROLLERS}/etcd/pki.go; etcd client/pkg/transport/listener.go`,
  },
  {
    name: 'secrets-key',
    what: 'A Secret is encrypted with the first key of the API server that writes it, even if the Secret is unchanged. A server without that key cannot read it.',
    mark: 'read in source',
    source: 'kubernetes/apiserver pkg/storage/etcd3/store.go GuaranteedUpdate',
  },
  {
    name: 'cluster-secret',
    what: 'Nodes with different cluster secrets still discover each other, and pods keep their API access when its CA changes. Neither is true on real Talos.',
    mark: 'assumed',
    source: 'discovery, the traffic of KubeSpan and the processes of pods are not simulated',
  },
];

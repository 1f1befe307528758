/** Certificate trust between workers and trustd, among etcd members, and between kubelets and API servers. */
import { memberOf, updateMember } from '../cluster/etcd.ts';
import { updateNode } from '../cluster/kubernetes.ts';
import { isBootstrapToken } from '../cluster/secret-objects.ts';
import type { ConfigFacts } from './config.ts';
import { networkOf } from './network.ts';
import { acceptsPeer } from './peer-traffic.ts';
import type { Run } from './state.ts';
import { nodeNameOf } from './status.ts';
import { clusterOf, machineOf, runOf, updateCluster, updateRun, type Turn } from './turn.ts';

export const TRUSTD_PORT = 50_001;

/** The issuer of apid's certificate, and the client CAs that apid accepts. A worker gets both from trustd (secrets/api.go). */
export function apiTrustOf({ config, apiCertificate }: Run): {
  readonly issuer: string | undefined;
  readonly clientCas: readonly string[];
} {
  return (
    apiCertificate ?? {
      issuer: config?.facts.talosCa?.crt,
      clientCas: config === undefined ? [] : talosCas(config.facts),
    }
  );
}

function talosCas({ talosCa, acceptedCas }: ConfigFacts): readonly string[] {
  return talosCa === undefined ? acceptedCas : [talosCa.crt, ...acceptedCas];
}

function runningControlPlanes(turn: Turn, { clusterKey }: ConfigFacts): readonly Run[] {
  return Object.values(turn.world.machines).flatMap(({ run }) =>
    run?.config?.facts.clusterKey === clusterKey && run.config.facts.role === 'controlplane' ? run : [],
  );
}

/**
 * Requests a certificate for the worker if needed, and returns whether its certificate is current. The worker must have trustd's token,
 * trust trustd's CA, and pass that control plane's firewall.
 */
export function requestWorkerCertificate(turn: Turn): boolean {
  const { config, apiCertificate, apiGeneration } = runOf(turn);
  if (config === undefined) return false;

  const { facts } = config;
  const asked = certificateRequestKey(facts);
  if (apiCertificate?.asked === asked) return true;

  for (const plane of runningControlPlanes(turn, facts)) {
    const { services, config: theirs } = plane;
    const issuer = theirs?.facts.talosCa?.crt;
    if (theirs === undefined || issuer === undefined || services['trustd']?.state !== 'Running') continue;
    if (theirs.facts.secrets.trustdToken !== facts.secrets.trustdToken || !talosCas(facts).includes(issuer)) continue;

    const ips = networkOf(machineOf(turn), facts.network, turn.world.seed).addresses.map(({ ip }) => ip);
    if (!acceptsPeer(plane, TRUSTD_PORT, runOf(turn), ips)) continue;

    updateRun(turn, {
      apiCertificate: { issuer, clientCas: talosCas(theirs.facts), asked },
      apiGeneration: apiGeneration + 1,
    });

    return true;
  }

  return false;
}

/** Cached, since the value is needed after every state change. */
const requests = new WeakMap<ConfigFacts, string>();

function certificateRequestKey(facts: ConfigFacts): string {
  const asked = requests.get(facts) ?? [facts.secrets.trustdToken, ...talosCas(facts)].join();
  requests.set(facts, asked);
  return asked;
}

export function reconcileCertificateTrust(turn: Turn): void {
  const { config, api } = runOf(turn);
  if (config === undefined) return;
  if (config.facts.role === 'controlplane') reconcileEtcdCa(turn, config.facts);
  else if (api.kind === 'secure') requestWorkerCertificate(turn);
  reconcileKubeletCa(turn, config.facts);
}

/**
 * etcd keeps the CA that it started with, but Talos rewrites the certificates at once (etcd/pki.go). A member therefore works only while its
 * startup CA matches both its config and the CA of most running members.
 */
function reconcileEtcdCa(turn: Turn, facts: ConfigFacts): void {
  const cluster = clusterOf(turn);
  const wanted = facts.etcdCa?.crt;
  const member = cluster && memberOf(cluster.etcd, turn.name);
  if (cluster === undefined || member === undefined || wanted === undefined || runOf(turn).etcd !== 'running') return;

  if (runOf(turn).etcdCa === undefined) updateRun(turn, { etcdCa: wanted });
  const peers = runningControlPlanes(turn, facts).flatMap(({ etcd, etcdCa }) =>
    etcd === 'running' ? (etcdCa ?? []) : [],
  );
  const same = peers.filter((ca) => ca === wanted).length;
  const isShutOut = runOf(turn).etcdCa !== wanted || (same < peers.length && same <= peers.length / 2);
  if (isShutOut ? member.isUp : member.isShutOut === true)
    updateCluster(turn, { ...cluster, etcd: updateMember(cluster.etcd, member.id, { isUp: !isShutOut, isShutOut }) });
}

/**
 * Talos deletes a kubelet's certificate when the issuing CA is no longer accepted. The kubelet then needs the bootstrap token to get a new one
 * (k8s/kubelet_service.go).
 */
function reconcileKubeletCa(turn: Turn, facts: ConfigFacts): void {
  const cluster = clusterOf(turn);
  const { kubeletCa, kubelet } = runOf(turn);
  if (cluster === undefined || kubelet === 'down') return;

  const { acceptedCas, bootstrapToken } = facts.secrets.kubelet;
  const servers = runningControlPlanes(turn, facts).flatMap(
    ({ following }) => following['kube-apiserver']?.secrets ?? [],
  );
  const trusted = servers.filter(({ ca }) => ca !== undefined && acceptedCas.includes(ca.crt));
  if (servers.length === 0 || acceptedCas.length === 0) return;

  const hasCertificate = typeof kubeletCa === 'string' && acceptedCas.includes(kubeletCa);
  // The simulator does not persist the certificate across boots, so the first request of a boot always succeeds.
  const mayJoin = kubeletCa === undefined || isBootstrapToken(cluster, bootstrapToken);
  const issued = hasCertificate ? kubeletCa : mayJoin ? trusted[0]?.ca?.crt : undefined;
  const now = trusted.some((server) => issued !== undefined && server.acceptedCas.includes(issued))
    ? (issued ?? null)
    : null;
  if (now !== kubeletCa) updateRun(turn, { kubeletCa: now });

  if (now === null && cluster.kubernetes.nodes[nodeNameOf(turn)]?.isKubeletUp === true)
    updateCluster(turn, {
      ...cluster,
      kubernetes: updateNode(cluster.kubernetes, nodeNameOf(turn), { isKubeletUp: false, heardAt: turn.now }),
    });
}

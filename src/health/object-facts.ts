/** Facts about Kubernetes objects that several rules derive from the evidence. */
import type { NodeEvidence, TroubledPod } from './evidence.ts';
import type { Placement, ServiceEvidence } from './object-evidence.ts';
import { nodeNamed } from './search.ts';
import { fatalLine } from '../observe/symptoms/fatal-line.ts';
import { clipText } from '../base/clip-text.ts';
import type { RuleEvidence, With } from './needs.ts';

/** How long a new pod may take to become ready. */
export const STARTING_MS = 120_000;
/** Work is overdue after this long. By then a healthy controller has acted, and a kubelet has renewed its Lease twice. */
export const OVERDUE_MS = 25_000;
/** How long clients need to reconnect and elect leaders after a control plane restart. */
export const SETTLING_MS = 60_000;

/** With this taint on a Node that is not Ready, Kubernetes deletes its pods and detaches their volumes without waiting for the kubelet. */
export const OUT_OF_SERVICE = 'node.kubernetes.io/out-of-service';

export const DNS_SERVICE = 'kube-system/kube-dns';
export const COREDNS = 'kube-system/coredns';

/** True if a `NAMESPACE/NAME`, optionally preceded by a kind, is in a `*-system` namespace. */
export function isSystem(name: string): boolean {
  return name.includes('-system/');
}

export function isControlPlaneSettled({ settledMs }: With<'settledMs'>): boolean {
  return settledMs > SETTLING_MS;
}

export function formatSeconds(ms: number): string {
  return `${Math.round(ms / 1_000)} s`;
}

export function hasActiveWorkload({ workloads }: With<'workloads'>, workload: string): boolean {
  return workloads.some(({ name, desired }) => name === workload && desired > 0);
}

export function placementOf({ facts }: NodeEvidence, { placements }: With<'placements'>): Placement | undefined {
  return placements.find(({ node }) => node === facts.kubernetesNode?.name);
}

export function serviceNamed({ services }: With<'services'>, name: string): ServiceEvidence | undefined {
  return services.find((service) => service.name === name);
}

/** The name of the Service that pods ask for names. */
export function dnsServiceName({ ownDns }: With<'ownDns'>): string {
  return ownDns?.service ?? DNS_SERVICE;
}

/** False if another server is the cluster's DNS, so that a Deployment called coredns does not matter. */
export function isServedByCoreDns({ ownDns }: With<'ownDns'>): boolean {
  return ownDns?.servers.includes(COREDNS) !== false;
}

/** The nodes that run the Service's pods. */
export function nodesBehind(evidence: With<'services'>, name: string): readonly string[] {
  return serviceNamed(evidence, name)?.podNodes.map((node) => nodeNamed(evidence, node)) ?? [];
}

/** Explains why a Service has no endpoint. Undefined if it has a ready endpoint or is about to get one. */
export function whyNoEndpoint(evidence: With<'services'>, name: string): string | undefined {
  const service = serviceNamed(evidence, name);
  if (service === undefined) return `the Service ${name} does not exist`;

  const { ready, isExternal, isStarting, selector, podNodes } = service;
  if (ready.length > 0 || isExternal || isStarting) return undefined;

  const why = selector !== '' && podNodes.length === 0 ? `: its selector ${selector} matches no pod` : '';
  return `the Service ${name} has no ready endpoint${why}`;
}

/** The pod's state, with the line that best explains it. A stack trace or a usage text may follow that line. */
export function whyTroubled({ reason, messages }: TroubledPod): string {
  const own = messages.filter((line) => !/^back-off |^\s/i.test(line));
  const line =
    fatalLine(messages) ??
    own.findLast((one) => /error|fatal|panic:|fail|invalid|unknown|Corefile:/i.test(one)) ??
    own.at(-1);
  return line === undefined ? reason : `${reason}: ${line}`;
}

/** The API server's message without the name of the refused object. */
export function refusalText(message: string): string {
  return clipText(message.replace(/^.*?(is forbidden|Internal error occurred): /, '').replaceAll(/\s+/g, ' '), 400);
}

/** A missing ServiceAccount may come from a start or a fault. A quota or a policy is somebody's decision. */
export function isDecidedRefusal(message: string): boolean {
  return !/service ?account/.test(message);
}

/** The API server logs this every ten seconds until it has reached the issuer, and stays ready meanwhile (k8s.io/apiserver, oidc/oidc.go). */
export const OIDC_FAILURE = 'oidc authenticator: initializing plugin';

/** Talos' resolver on each node, as pods reach it. */
const HOST_RESOLVER = /^(169\.254\.116\.108|fd54:616c:6f73:.*)$/;

/** Reads CoreDNS' line about a query that it could not forward. Undefined for the nodes' own resolvers, which the doctor tests itself. */
export function failedForward(
  line: string,
  { nodes }: RuleEvidence,
): { readonly name: string; readonly resolver: string } | undefined {
  const [, name, resolver] =
    /plugin\/errors: \d+ (\S+) .*(?:->|dial \w+ )\[?([\da-f.:]+)\]?:\d+: .*(?:timeout|refused|unreachable|no route)/.exec(
      line,
    ) ?? [];
  if (name === undefined || resolver === undefined || HOST_RESOLVER.test(resolver)) return undefined;
  return nodes.some(({ resolvers }) => resolvers?.servers.includes(resolver) === true) ? undefined : { name, resolver };
}

/** True for a taint that marks a Node as unusable, as opposed to reserved for certain pods. */
export function isFaultTaint(key: string): boolean {
  return /\/(uninitialized|agent-not-ready)$/.test(key);
}

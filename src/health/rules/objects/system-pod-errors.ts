import type { With } from '../../needs.ts';
import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import { SETTLING_MS, OIDC_FAILURE, failedForward } from '../../object-facts.ts';
import { namesOf, nodeNamed, controlPlaneEvidence, combineFinders, possibleCausesOfDial } from '../../search.ts';
import { defineRule, type Detection } from '../../rule.ts';
import { POD_OBJECTS, apiServerArgs } from '../settings.ts';
import { thenApply } from '../../remedy.ts';

export const NETWORK_POD_FAILURE: RegExp =
  /failed to (list|watch|retrieve node)|sync failed|failed to execute iptables|plugin\/errors(?!.*HINFO).*(timeout|refused|unreachable|no route)/i;
const RECENT_MS = 45_000;
/** Errors must span this long to count as repeated, since one broken connection makes all its watches fail at once. */
const REPEATED_MS = 5_000;

export const systemPodErrors = defineRule({
  id: 'system-pod-errors',
  component: 'services',
  follows: [
    'machine',
    'link',
    'gateway',
    'dns',
    'peers',
    'etcd',
    'control-plane',
    'api',
    'manifests',
    'permissions',
    'endpoint',
    'cni',
  ],
  produces: ['pod-dns-fails', 'upstream-dns-fails', 'health'],
  reads: ['objects'],
  needs: ['podLogs', 'issuerErrors', 'settledMs'],
  normalDuring: ['boot', 'run'],
  title: 'A system pod is running, but keeps logging errors',
  why: "kube-proxy, CoreDNS and a CNI's agent stay ready when they lose the API server or their upstream resolver, or cannot program the kernel. So does an API server without its OIDC issuer.",
  objects: { kinds: POD_OBJECTS },
  remedy:
    "The log line shows the error. Undo recent changes to the pod's ConfigMap and arguments. If there were none, delete the pod, and its controller starts a new one.",
  texts: { apiserver: [OIDC_FAILURE] },
  find: combineFinders(inNetworkPods, inApiServers),
});

type Logs = With<'podLogs' | 'issuerErrors' | 'settledMs'>;

function inNetworkPods(evidence: Logs): readonly Detection[] {
  return evidence.podLogs.flatMap(({ pod, node: name, lines }) => {
    const node = nodeNamed(evidence, name);
    const now = evidence.nodes.find((one) => one.name === node)?.now ?? evidence.at;
    const withinMs = Math.min(RECENT_MS, evidence.settledMs - SETTLING_MS);
    const recent = lines.filter(
      ({ at, text }) =>
        now - at < withinMs && NETWORK_POD_FAILURE.test(text) && failedForward(text, evidence) === undefined,
    );
    const first = recent[0];
    const last = recent.at(-1);
    if (first === undefined || last === undefined || last.at - first.at < REPEATED_MS) return [];

    // Only warn for CoreDNS, which logs the same error for a single domain with dead name servers.
    return {
      node,
      involves: namesOf(controlPlaneEvidence(evidence)),
      severity: last.text.includes('plugin/errors') ? 'warning' : 'error',
      evidence: [`pod ${pod}: ${condenseMessage(last.text)}`],
    };
  });
}

/** An attempt may take its whole timeout of 30 seconds, and the next one starts ten seconds later. */
const ISSUER_RETRY_MS = 45_000;

function inApiServers(evidence: Logs): readonly Detection[] {
  return evidence.issuerErrors.flatMap(({ node: name, at, text }): readonly Detection[] => {
    const node = nodeNamed(evidence, name);
    const now = evidence.nodes.find((one) => one.name === node)?.now ?? evidence.at;
    if (now - at > ISSUER_RETRY_MS) return [];

    return [
      {
        node,
        subject: 'oidc',
        message: 'The API server cannot use its OIDC issuer, so no OIDC login works',
        evidence: [`kube-apiserver: ${condenseMessage(text)}`],
        follows: possibleCausesOfDial(text),
        produces: [],
        normalDuring: ['boot'],
        settings: [
          ...apiServerArgs('oidc-issuer-url', 'oidc-ca-file', 'authentication-config'),
          'KubeAuthenticationConfig.configuration.jwt.issuer',
        ],
        remedy: [
          'Make the issuer reachable from the control planes, or correct its URL or CA',
          thenApply(' and run '),
          '.',
        ],
      },
    ];
  });
}

/** Reads the Kubernetes facts that only the doctor needs. Each has one reader, which rejects if a request fails. */
import type { KubernetesFacts } from '../evidence.ts';
import { readDenials, readEndedRefusals, readRefusals } from './admission.ts';
import {
  readBacklog,
  readDeletions,
  readDisabledControllers,
  readKubeletErrors,
  readLeases,
  readPlacements,
  readSettledMs,
} from './controllers.ts';
import { readTroubledPods, readWarnings, type KubernetesSource } from './kubernetes.ts';
import { readApiErrors, readIssuerErrors, readPodErrors, readPodLogs } from './pod-logs.ts';
import { readDnsPolicies, readDnsZones, readIgnoredPolicies, readServices, readWebhooks } from './services.ts';

export function readObjects(source: KubernetesSource): Promise<Partial<KubernetesFacts>> {
  return source.log.read({
    pods: readTroubledPods(source),
    events: readWarnings(source),
    services: readServices(source),
    webhooks: readWebhooks(source),
    refusals: readRefusals(source),
    endedRefusals: readEndedRefusals(source),
    denials: readDenials(source),
    settledMs: readSettledMs(source),
    leases: readLeases(source),
    disabledControllers: readDisabledControllers(source),
    backlog: readBacklog(source),
    deletions: readDeletions(source),
    placements: readPlacements(source),
    kubeletErrors: readKubeletErrors(source),
    dnsPolicies: readDnsPolicies(source),
    ignoredPolicies: readIgnoredPolicies(source),
    dnsZones: readDnsZones(source),
    podLogs: readPodLogs(source),
    podErrors: readPodErrors(source),
    apiErrors: readApiErrors(source),
    issuerErrors: readIssuerErrors(source),
  });
}

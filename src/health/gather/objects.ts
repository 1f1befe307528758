/** Reads the `objects` evidence source. A failed read is omitted, so that no rule mistakes it for an empty list. */
import type { ObjectReadings } from '../object-evidence.ts';
import { readDenials, readRefusals } from './admission.ts';
import { readBacklog, readDeletions, readKubelets, readLeases, readPlacements } from './controllers.ts';
import type { KubernetesSource } from './kubernetes.ts';
import { readApiErrors, readPodErrors, readPodLogs, readIssuerErrors } from './pod-logs.ts';
import { readDnsPolicies, readDnsZones, readIgnoredPolicies, readServices } from './services.ts';

const READERS: Readonly<Record<string, (source: KubernetesSource) => Promise<Partial<ObjectReadings>>>> = {
  'Services and webhooks': readServices,
  admission: readRefusals,
  permissions: readDenials,
  Leases: readLeases,
  controllers: readBacklog,
  deletions: readDeletions,
  'the pods of each Node': readPlacements,
  kubelets: readKubelets,
  NetworkPolicies: readDnsPolicies,
  'the enforcement of NetworkPolicies': readIgnoredPolicies,
  Corefile: readDnsZones,
  'logs of system pods': readPodLogs,
  'errors of system pods': readPodErrors,
  'logs behind APIServices': readApiErrors,
  'logs of the API servers': readIssuerErrors,
};

export async function readObjects(source: KubernetesSource): Promise<Partial<ObjectReadings>> {
  const readings = Object.entries(READERS).map(([what, read]) =>
    read(source).catch((reason: unknown) => source.onUnread(what, reason)),
  );
  return Object.assign({}, ...(await Promise.all(readings)));
}

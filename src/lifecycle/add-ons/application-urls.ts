/** The URLs of a cluster's applications, and whether this computer can connect to them. */
import { isIP } from 'node:net';
import { readApplications, type Application } from '../../kubernetes/addons/applications.ts';
import type { KubernetesSession } from '../../kubernetes/port.ts';
import { valueOf, type Observation } from '../../observe/facts/observation.ts';
import { describePort } from '../../observe/facts/port-state.ts';
import type { StepTools } from '../core/step/step-context.ts';

/** What the cluster reports, for a view. Empty if it cannot be read: the health checks report that. */
export async function listApplications(
  session: KubernetesSession | undefined,
  { kubernetes }: Observation,
  signal: AbortSignal,
): Promise<readonly Application[]> {
  const nodes = valueOf(kubernetes)?.nodes;
  if (session === undefined || nodes === undefined) return [];
  const found = await readApplications(session.objects, nodes, signal).catch(() => []);
  signal.throwIfAborted();
  return found;
}

/**
 * Marks a ready application as unready unless its URL accepts a connection. No request is sent and no certificate is judged, since a browser
 * may have a login and a private CA that Ichor lacks. `network` is undefined in a simulation.
 */
export async function withConnectionTest(
  application: Application,
  network: Pick<StepTools['reach'], 'portState'> | undefined,
  signal: AbortSignal,
): Promise<Application> {
  const { url, unready } = application;
  if (url === undefined || unready !== undefined) return application;
  if (network === undefined) return { ...application, unready: 'a simulated cluster serves no pages' };
  if (!URL.canParse(url)) return { ...application, unready: 'its address is not valid' };

  const { hostname, port: written, protocol } = new URL(url);
  const address = hostname.replaceAll(/[[\]]/g, '');
  const port = Number(written || (protocol === 'https:' ? 443 : 80));
  const state = await network.portState(address, port, signal);
  if (state === 'open') return application;

  const isName = isIP(address) === 0;
  // The probe does not tell an unknown name from silence.
  const what =
    isName && state === 'filtered' ? 'this computer cannot connect to it' : describePort({ address, port, state });
  const check = isName ? `${address} resolves to the gateway` : 'a node has or announces the address';

  return { ...application, unready: `${what}. Check that ${check}, and that no firewall blocks port ${port}.` };
}

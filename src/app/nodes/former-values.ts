/** Keeps the former values of variables out of what one node has logged. It asks no other node, since a log is read when things are broken. */
import { rethrowIfNewerFormat } from '../../base/format-version.ts';
import { createSocketKubernetesConnector } from '../../kubernetes/sockets.ts';
import { mayHaveHadVariables } from '../../lifecycle/core/index.ts';
import type { NodeSessions } from '../../observe/discovery/node-sessions.ts';
import { digestOfBundle } from '../../observe/machine-config/digest.ts';
import { renderAll } from '../../observe/machine-config/render-nodes.ts';
import { ConfigSecrets } from '../../observe/observer/config-secrets.ts';
import { markedWords } from '../../observe/observer/retired-variables.ts';
import { readMarks, readNotedMarks } from '../../observe/observer/variable-record.ts';
import { controlPlanes, wantedIp, type Cluster } from '../../spec/model.ts';
import { samplesFor } from '../../spec/node-features.ts';
import { variablesIn } from '../../spec/patch-variables.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import type { Credentials } from '../credentials/secrets.ts';
import type { Environment } from '../environment/environment.ts';
import type { Host } from '../environment/host.ts';
import { withDnsNames } from './access.ts';

export interface LoggingNode {
  readonly cluster: Cluster;
  readonly bundle: SecretsBundle;
  readonly environment: Environment;
  readonly credentials: Credentials;
  readonly reach: NodeSessions;
  readonly node: string;
  readonly session: TalosNodeSession;
}

/** Returns a function that must see each line before it is printed. It teaches the redactor the values that the line quotes. */
export async function watchFormerValues(host: Host, logging: LoggingNode): Promise<(line: string) => void> {
  const { cluster, bundle, environment, reach } = logging;
  // Simulated machines get no real secret.
  if (environment.simulated !== undefined) return () => undefined;

  const digest = digestOfBundle(bundle);
  const noted = await readNotedMarks(environment.store.notes(cluster.name));
  const recorded = await readRecord(host, logging);
  if (recorded === undefined && (await mayHaveHadVariables({ cluster, reach, noted }, host.signal)))
    await concealForeignValues(host, logging);

  const marks = new Set([...noted, ...(recorded ?? [])]);
  return (line) => host.redactor.addFormer(markedWords([line], marks, digest));
}

const API_PORT = 6443;

/** Undefined if no API server answers. */
async function readRecord(
  { signal }: Host,
  { cluster, environment, credentials }: LoggingNode,
): Promise<readonly string[] | undefined> {
  const connector =
    environment.ports?.kubernetes ?? createSocketKubernetesConnector(withDnsNames(environment, cluster));
  const own = controlPlanes(cluster).flatMap((node) => wantedIp(node) ?? []);
  const targets = [cluster.endpoint, ...own.map((host) => ({ host, port: API_PORT }))];
  const sessions = targets.map(({ host, port }) => connector.connect({ host, port }, credentials.kubernetes));
  const done = new AbortController();

  try {
    return await Promise.any(sessions.map(({ objects }) => readMarks(objects, AbortSignal.any([signal, done.signal]))));
  } catch (reason) {
    signal.throwIfAborted();
    if (reason instanceof AggregateError) for (const one of reason.errors) rethrowIfNewerFormat(one);
    return undefined;
  } finally {
    done.abort();
    for (const session of sessions) session.close();
  }
}

/** Hides what the node has and the file lacks. A node without a config has nothing to hide. */
async function concealForeignValues({ redactor, signal }: Host, logging: LoggingNode): Promise<void> {
  const { cluster, bundle, node, session } = logging;
  const active = await readActiveMachineConfig(session, { signal }).catch(() => signal.throwIfAborted());
  if (active === undefined) return;

  const features = samplesFor(cluster);
  const own = cluster.nodes.filter(({ name }) => name === node);
  const wanted = renderAll(cluster, { bundle, features }, own).get(node)?.config ?? '';
  const digest = digestOfBundle(bundle);
  const secrets = new ConfigSecrets({ redactor, digest, samples: [...variablesIn(features).values()] });

  secrets.learn(node, { held: [active.text], wanted });
  redactor.conceal(
    secrets.takeUnexplained().filter((value) => !wanted.includes(value)),
    digest,
  );
}

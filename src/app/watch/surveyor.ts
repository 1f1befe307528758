/** Keeps the model of a cluster that is watched without its file up to date, by surveying the cluster again when it has changed. */
import { hash } from 'node:crypto';
import { resolve } from 'node:path';
import { IchorError, messageOf } from '../../base/errors.ts';
import { fieldsOf } from '../../base/record.ts';
import { monotonic } from '../../base/system.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import { membersOf } from '../../health/facts.ts';
import { clusterNameOf } from '../../spec/import/cluster-name.ts';
import { wantedIp, type Cluster } from '../../spec/model.ts';
import { hasAdminRole, readGivenAccess, type AccessChoice, type GivenAccess } from '../credentials/given-access.ts';
import { openRunningCluster } from '../diagnosis/running-cluster.ts';
import type { Environment } from '../environment/environment.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import type { KnownNode } from '../import/known-nodes.ts';
import { fileChangeStamp, type LoadedClusterFile, type WatchedFile } from './files.ts';
import type { PollResult } from './state.ts';

/** For changes that no poll shows, such as an edited machine config. */
const SURVEY_MS = 15 * 60_000;
const RETRY_MS = 60_000;

/**
 * The one cluster that a talosconfig leads to. It has the name of the context, since it must be able to raise alerts before any node has
 * answered.
 */
export function runningClusterSource(
  host: Host,
  environment: Environment,
  choice: AccessChoice,
  access: GivenAccess,
): WatchedFile {
  if (access.kubeconfig === undefined && !hasAdminRole(access.context))
    throw new IchorError(
      'refused',
      `${choice.talosconfig} lacks the role os:admin, so it gives no access to Kubernetes`,
      {
        hint: 'Add --kubeconfig FILE with a read-only kubeconfig.',
      },
    );

  const name = clusterNameOf(access.contextName.replace(/^.*@/, ''));
  const surveyor = new Surveyor({ host, environment, choice, name }, access.flags);

  return { name, file: choice.talosconfig, good: undefined, revision: undefined, error: undefined, surveyor };
}

interface SurveyorDeps {
  readonly host: Host;
  readonly environment: Environment;
  readonly choice: AccessChoice;
  readonly name: string;
}

export class Surveyor {
  readonly accessFlags: readonly string[];
  readonly #deps: SurveyorDeps;
  #model: LoadedClusterFile | undefined;
  #last: { readonly shape: string; readonly dueAt: number; readonly failure?: string } | undefined;

  constructor(deps: SurveyorDeps, accessFlags: readonly string[]) {
    this.#deps = deps;
    this.accessFlags = accessFlags;
  }

  /**
   * Returns the same object until a new survey has succeeded. Rejects only while there has been none: afterwards the previous model stays in
   * use, and a poll of it shows what is down. `poll` is the last successful one.
   */
  async model(
    poll: PollResult | undefined,
    reporter: Pick<Host, 'say' | 'onWarning' | 'signal'>,
  ): Promise<LoadedClusterFile> {
    const { say, onWarning, signal } = reporter;
    const host = { ...this.#deps.host, say, onWarning, signal };
    const now = monotonic(this.#deps.environment.clock);
    const shape = this.#shapeOf(poll);
    const last = this.#last;
    if (this.#model !== undefined && shape === last?.shape && now < last.dueAt) return this.#model;

    try {
      this.#model = await this.#survey(host);
      this.#last = { shape, dueAt: now + SURVEY_MS };
    } catch (reason) {
      if (this.#model === undefined || signal.aborted) throw reason;

      const failure = messageOf(reason);
      if (failure !== last?.failure) sayWarning(host, `The list of nodes could not be updated: ${failure}`);
      this.#last = { shape, dueAt: now + RETRY_MS, failure };
    }

    return this.#model;
  }

  /** Changes when a node joins, leaves, moves, dies or returns, and when a client config is replaced. */
  #shapeOf(poll: PollResult | undefined): string {
    const { host, choice } = this.#deps;
    const files = [choice.talosconfig, choice.kubeconfig ?? []].flat();

    return JSON.stringify([
      files.map((file) => fileChangeStamp(resolve(host.cwd, file))),
      poll?.observation.nodes.map(({ node, reached }) => [node, reached.kind]),
      poll && valueOf(poll.observation.kubernetes)?.nodes.map(({ name, internalIps }) => [name, internalIps]),
      poll &&
        membersOf(poll.evidence)
          .map(({ hostname }) => hostname)
          .toSorted(),
    ]);
  }

  async #survey(host: Host): Promise<LoadedClusterFile> {
    const { environment, choice, name } = this.#deps;
    const { records } = environment.store;
    const warn = (reason: unknown): void =>
      sayWarning(host, `A restart may forget a dead node, since the store cannot be used: ${messageOf(reason)}`);
    const access = await readGivenAccess(host, choice);
    const record = recordOfNodes(access);
    const stored = storedNodes(await records.read(name, record).catch(warn));
    const known = this.#model === undefined ? stored : nodesOf(this.#model.spec);

    const opened = await openRunningCluster(host, { ...access, environment, known });
    const nodes = host.redactor.redactForStorage(nodesOf(opened.cluster));

    for (const gone of known.filter((node) => !nodes.some((other) => other.name === node.name)))
      host.say(`${gone.name} is no longer watched, since the cluster no longer lists it.`);
    if (JSON.stringify(nodes) !== JSON.stringify(stored)) await records.update(name, record, () => nodes).catch(warn);

    return {
      spec: opened.cluster,
      host: this.#deps.host,
      access: { bundle: opened.bundle, environment: opened.environment },
    };
  }
}

/** The record that keeps a restart from forgetting a dead node. It is named after the CA, since the contexts of two clusters may share a name. */
function recordOfNodes({ context }: GivenAccess): string {
  return `nodes-${hash('sha256', context.ca).slice(0, 12)}`;
}

function nodesOf({ nodes }: Cluster): readonly KnownNode[] {
  return nodes.map((node) => ({ name: node.name, role: node.role, address: wantedIp(node) }));
}

function storedNodes(record: unknown): readonly KnownNode[] {
  return (Array.isArray(record) ? record : []).filter((node): node is KnownNode => {
    const { name, role, address = '' } = fieldsOf(node);
    return typeof name === 'string' && typeof address === 'string' && (role === 'worker' || role === 'controlplane');
  });
}

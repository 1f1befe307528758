/** Opens a cluster without its file, for the commands that only read. Its model and its secrets stay in memory. */
import { IchorError } from '../../base/errors.ts';
import { wallClock } from '../../base/system.ts';
import { secretsIn } from '../../health/gather/running-config.ts';
import { createSocketKubernetesConnector } from '../../kubernetes/sockets.ts';
import { connectToMachine, connectViaControlPlane, FIRST_ANSWER_MS } from '../../observe/discovery/connect.ts';
import { Silences } from '../../observe/discovery/silences.ts';
import { onceFor } from '../../base/once.ts';
import { decodePem } from '../../secrets/bundle.ts';
import { secretValuesOf } from '../../secrets/redact.ts';
import { secretsOfDocuments } from '../../spec/import/hidden-values.ts';
import { wantedIp, type Cluster } from '../../spec/model.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import { TALOS_API_PORT, type TalosConnector, type TalosTarget } from '../../talos-api/port.ts';
import { configValues } from '../../talos/config-values.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { publicNamesOf } from '../credentials/references.ts';
import type { Environment } from '../environment/environment.ts';
import type { Host } from '../environment/host.ts';
import { accessBundleOf, parseTalosTarget, withTalosSession } from '../import/cluster-access.ts';
import type { ClusterAccess, DiagnosisAccess } from '../import/cluster-access.ts';
import type { ReachedNode } from '../import/list-nodes.ts';
import { surveyCluster, type Survey } from '../import/read-cluster.ts';
import { modelOf } from '../import/running-model.ts';
import { hasAdminRole, type GivenAccess } from '../credentials/given-access.ts';
import { bundleWithoutKeys } from '../credentials/talos-reader.ts';
import { withKnownNodes, type KnownNode } from '../import/known-nodes.ts';
import { talosNetwork } from '../nodes/access.ts';
import { ONLY_FOR_ADMIN } from '../../health/without-file/admin-rules.ts';

export interface RunningCluster {
  readonly cluster: Cluster;
  readonly bundle: SecretsBundle;
  /** Reaches the nodes on the way that the talosconfig needs. */
  readonly environment: Environment;
  /** What has not answered so far. */
  readonly silences: Silences;
}

export interface RunningRequest extends GivenAccess {
  readonly environment: Environment;
  /** The nodes of an earlier model. They are asked too, and stay in the model until the cluster is seen to lack them. */
  readonly known?: readonly KnownNode[];
}

export async function openRunningCluster(host: Host, request: RunningRequest): Promise<RunningCluster> {
  const { flags, known = [] } = request;
  const done = new AbortController();
  const plain = accessOf({ ...host, signal: AbortSignal.any([host.signal, done.signal]) }, request);
  const { isReader, kubeconfig } = plain;
  const credentials = { talos: isReader ? plain.credentials : undefined, kubernetes: kubeconfig?.credentials };
  const environment = { ...request.environment, credentials };
  const silences = new Silences(environment.clock);
  const diagnosis = diagnosisAccess(plain, silences);

  try {
    const survey = withKnownNodes(await surveyCluster({ ...plain, diagnosis }), known);
    for (const text of new Set(survey.nodes.flatMap((node) => [node.text, node.storedText])))
      host.redactor.add([...secretsIn(text), ...secretsOfDocuments(configValues(text) ?? [])]);
    const planes = controlPlanesOf(survey);
    const authorities = { os: plain.credentials.caPem, k8s: kubeconfig?.credentials.caPem ?? '' };
    const bundle = isReader ? await bundleWithoutKeys(authorities, host.random) : accessBundleOf(planes[0].config);
    host.redactor.add(secretValuesOf(bundle));
    const own = planes.map(({ config }) => parseTalosTarget(config.address ?? ''));
    const isDirect = typeof (await diagnosis.firstAnswering(own)) !== 'string';
    const cluster = await modelOf(survey, {
      flags,
      isReader,
      unread: [isDirect ? [] : THROUGH_ENDPOINT, isReader ? ONLY_FOR_ADMIN : []].flat(),
    });
    host.redactor.keepReadable([...publicNamesOf(host, cluster), ...flags]);
    if (isDirect) return { cluster, bundle, environment, silences };

    silences.clear();
    return {
      cluster,
      bundle,
      silences,
      environment: throughEndpoint(environment, plain, cluster, survey.nodes[0].target),
    };
  } finally {
    // Ends the attempts that another address has overtaken.
    done.abort();
  }
}

function accessOf(
  { random, signal }: Host,
  { context, endpoints, kubeconfig, environment, known = [] }: RunningRequest,
): ClusterAccess {
  return {
    talos: talosNetwork(environment).connector,
    kubernetes: environment.ports?.kubernetes ?? createSocketKubernetesConnector(environment),
    credentials: { caPem: decodePem(context.ca), certPem: decodePem(context.crt), keyPem: decodePem(context.key) },
    kubeconfig,
    isReader: kubeconfig !== undefined && !hasAdminRole(context),
    endpoints: endpoints ?? context.endpoints,
    nodes: [...(context.nodes ?? []), ...known.flatMap(({ address }) => address ?? [])],
    skipsUnreachable: true,
    now: wallClock.date(),
    random,
    signal,
  };
}

const THROUGH_ENDPOINT =
  'the individual API servers (this computer reaches the control planes only through the endpoints)';

function controlPlanesOf({ nodes, silent }: Survey): readonly [ReachedNode, ...ReachedNode[]] {
  const [first, ...others] = nodes.filter(({ config }) => config.role === 'controlplane');
  if (first !== undefined) return [first, ...others];
  const reasons = silent.filter(({ role }) => role !== 'worker').map(({ name, why }) => `\n  ${name}: ${why}`);
  throw new IchorError('unreachable', `workers are reachable, but no control plane is${reasons.join('')}`, {
    hint: 'Check their power and consoles, or pass the address of a control plane with --endpoints.',
  });
}

/** Makes the same attempts as the observer, which therefore does not wait for a silent node again. */
function diagnosisAccess(access: ClusterAccess, silences: Silences): DiagnosisAccess {
  const { talos: connector, credentials, signal } = access;
  const attempts = new Map<string, Promise<string | undefined>>();
  const whySilent = async (target: TalosTarget, via: TalosTarget | undefined): Promise<string | undefined> => {
    if (target.port !== TALOS_API_PORT)
      return withTalosSession(access, target, via, (session) =>
        session.version({ signal, timeoutMs: FIRST_ANSWER_MS }),
      ).then(
        () => undefined,
        (reason: unknown) => (isTalosError(reason) ? reason.message : Promise.reject(reason)),
      );

    const request = { connector, credentials, silences, name: target.host, address: target.host };
    const result = await (via === undefined
      ? connectToMachine(request, signal)
      : connectViaControlPlane(request, via, signal));
    if (result.kind === 'closed') return result.reached.why;

    result.session.close();
    return result.mode === 'secure' ? undefined : `${target.host} is in maintenance mode`;
  };

  return {
    timeoutMs: FIRST_ANSWER_MS,
    async firstAnswering(targets, via) {
      const answers = targets.map((target) =>
        onceFor(attempts, JSON.stringify([target, via]), () => whySilent(target, via)),
      );
      const first = new Promise<TalosTarget>((resolve) => {
        for (const [index, target] of targets.entries())
          void answers[index]?.then(
            (why) => why ?? resolve(target),
            () => undefined,
          );
      });

      return Promise.race([first, Promise.all(answers).then((reasons) => [...new Set(reasons)].join('; '))]);
    },
  };
}

/** Sends every call through the endpoints, as talosctl and kubectl do. For nodes behind NAT or a load balancer. */
function throughEndpoint(
  environment: Environment,
  access: ClusterAccess,
  cluster: Cluster,
  via: TalosTarget,
): Environment {
  const { talos: direct, kubernetes } = access;
  const secure: TalosConnector['secure'] = (target, credentials) => direct.secure(target, credentials, { via });
  const own = new Set(cluster.nodes.map(wantedIp));
  const { host, port } = cluster.endpoint;

  return {
    ...environment,
    ports: {
      probe: talosNetwork(environment).probe,
      talos: { ...direct, secure, either: (target, credentials) => secure(target, credentials) },
      kubernetes: {
        connect: (target, credentials) =>
          kubernetes.connect(own.has(target.host) ? { ...target, host, port } : target, credentials),
      },
    },
  };
}

/** The rotation steps that act inside Kubernetes: on bootstrap tokens, stored Secrets, workloads, and the CAs that extension API servers trust. */
import { monotonic, sleep } from '../../../base/system.ts';
import { catchCodes } from '../../../kubernetes/errors.ts';
import { LEASES } from '../../../kubernetes/kinds/cluster.ts';
import { listKind } from '../../../kubernetes/kinds/kind.ts';
import { dropExtensionCas, pendingRootCa } from '../../../kubernetes/published-cas.ts';
import type { ObjectAddress } from '../../../kubernetes/port.ts';
import { podsNotRestarted, restartTier, TIERS } from '../../../kubernetes/restart-workloads.ts';
import { splitCertificates } from '../../../pki/inspect.ts';
import { decodePem } from '../../../secrets/bundle.ts';
import { configValues } from '../../../talos/config-values.ts';
import { textAt } from '../../../talos/effective/accessors.ts';
import { controlPlanes } from '../../../spec/model.ts';
import { openNode } from '../../core/step/change-node.ts';
import { changeOf } from '../../core/step/rotation-tools.ts';
import { readRunningConfig } from '../../core/step/send-config.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import { valueOf } from '../../../observe/facts/observation.ts';
import { requireKubernetes, defineTask } from '../../core/step/cluster-task.ts';
import { NO_OUTCOME } from '../../core/step/outcome.ts';
import { verifySnapshot } from '../../../backup/verify-snapshot.ts';
import { IchorError } from '../../../base/errors.ts';

function tokenSecret(token: string): ObjectAddress {
  return {
    apiVersion: 'v1',
    plural: 'secrets',
    namespace: 'kube-system',
    name: `bootstrap-token-${token.slice(0, 6)}`,
  };
}

/** Waits for the bootstrap token's Secret, which a kubelet needs to rejoin after it loses its certificate. */
export const awaitToken = defineTask({
  kind: 'await-bootstrap-token',
  does: 'check that Kubernetes knows the bootstrap token',
  evidence: "the bootstrap token's Secret exists",
  outcome: NO_OUTCOME,
  deadlineMs: 5 * 60_000,
  needsApi: true,
  async run(_, context) {
    const node = await openNode(controlPlanes(context.cluster)[0]?.name ?? '', context);
    if (node === undefined) return 'the first control plane to answer';

    const [token = ''] = (configValues(await readRunningConfig(node)) ?? []).flatMap(
      (one) => textAt(one, 'cluster', 'token') ?? [],
    );
    const place = tokenSecret(token);
    const found = await requireKubernetes(context).objects.get(place, node.options);

    return found === undefined
      ? `the Secret kube-system/${place.name}, without which no kubelet can join again`
      : undefined;
  },
});

/** Deletes the old token's Secret, which never expires and which Talos never removes. */
export const removeOldToken = defineTask({
  kind: 'remove-bootstrap-token',
  does: 'delete the Secret of the old bootstrap token',
  evidence: 'the Secret of the old token is gone',
  needsApi: true,
  async run(_, context) {
    const { objects } = requireKubernetes(context);
    const { signal } = context;
    const place = tokenSecret(changeOf(context, 'bootstrap-token').old.key);
    const found = await objects.get(place, { signal });
    if (found === undefined) return undefined;

    await objects.remove(place, found.metadata.uid, { signal });
    return `the Secret ${place.name} to be deleted`;
  },
});

/** Re-encrypts all Secrets. An empty patch is enough: the API server rewrites any object that is not encrypted with the first key. */
export const rewriteSecrets = defineTask({
  kind: 'rewrite-secrets',
  does: 'encrypt every Secret with the new key',
  evidence: 'every Secret was rewritten',
  deadlineMs: 60 * 60_000,
  needsApi: true,
  async run(_, context) {
    const { objects } = requireKubernetes(context);
    const { signal } = context;
    const all = await objects.list({ apiVersion: 'v1', plural: 'secrets' }, { signal });

    for (const { metadata } of all) {
      const place = {
        apiVersion: 'v1',
        plural: 'secrets',
        namespace: metadata.namespace ?? 'default',
        name: metadata.name,
      };
      await catchCodes(['not-found'], objects.merge(place, {}, { signal }), undefined);
    }

    const left = await secretsUnderOtherKeys(context);
    if (left > 0) return `${left} Secrets to be stored with the new key`;

    context.report(`a snapshot shows that all ${all.length} Secrets are encrypted with the new key`);
    return undefined;
  },
});

async function secretsUnderOtherKeys(context: StepContext): Promise<number> {
  const node = await openNode(controlPlanes(context.cluster)[0]?.name ?? '', context);
  const verdict = node && (await verifySnapshot(node.session.etcdSnapshot(node.options), 'stream'));
  if (verdict?.kind !== 'whole')
    throw new IchorError('unreachable', 'the etcd snapshot for checking the encryption of the Secrets is incomplete');
  const { name } = changeOf(context, 'secrets-key').next;
  return verdict.contents.secretKeys.reduce((sum, key) => sum + (key.name === name ? 0 : key.count), 0);
}

/** Waits for pods to pick up their new tokens. client-go rereads its token file every minute. */
export const awaitTokensRead = defineTask({
  kind: 'await-tokens-read',
  does: 'wait until pods have read their new tokens',
  evidence: 'waited 90 s for pods to read their new tokens',
  outcome: NO_OUTCOME,
  run: (_, { clock, signal }) => sleep(clock, 90_000, signal),
});

/** Limits the wait for a rollout, so that an already broken workload cannot block the removal of the old CA. */
const ROLLOUT_MS = 5 * 60_000;

export const restartWorkloads = defineTask({
  kind: 'restart-workloads',
  does: 'restart all workloads that have a token: CNI, kube-proxy and CoreDNS first',
  evidence: 'the workloads were restarted',
  deadlineMs: 45 * 60_000,
  needsApi: true,
  async run(secrets, context) {
    const { clock, signal, report } = context;
    const stale = secrets.includes('kubernetes-ca')
      ? await pendingRootCa(requireKubernetes(context).objects, isOldCaOf(['kubernetes-ca'], context), { signal })
      : undefined;
    if (stale !== undefined) return stale;

    const mark = context.digest(changeOf(context, secrets.toSorted()[0] ?? '').next.key).slice(0, 12);
    for (const tier of TIERS) {
      const until = monotonic(clock) + ROLLOUT_MS;
      const restart = (): Promise<readonly string[]> =>
        restartTier(requireKubernetes(context).objects, { tier, mark }, { signal });
      let pendingWorkloads = await restart();
      if (pendingWorkloads.length > 0) report(`restarting ${truncatedList(pendingWorkloads)}`);
      for (; pendingWorkloads.length > 0 && monotonic(clock) < until; pendingWorkloads = await restart())
        await sleep(clock, 2_000, signal);
      if (pendingWorkloads.length > 0) report(`not rolled out after 5 minutes: ${truncatedList(pendingWorkloads)}`);
    }

    const left = await podsNotRestarted(requireKubernetes(context).objects, mark, { signal });
    if (left.length > 0) report(`restart these pods yourself if they use the API: ${truncatedList(left)}`);
    return undefined;
  },
});

function truncatedList(names: readonly string[]): string {
  return names.length <= 20 ? names.join(', ') : `${names.slice(0, 20).join(', ')} and ${names.length - 20} more`;
}

function isOldCaOf(secrets: readonly string[], context: StepContext): (pem: string) => boolean {
  const old = new Set(secrets.map((id) => splitCertificates(decodePem(changeOf(context, id).old.crt ?? '')).join('')));
  return (pem) => old.has(splitCertificates(pem).join(''));
}

export const dropExtensionTrust = defineTask({
  kind: 'drop-extension-trust',
  does: 'remove the old CA from the ConfigMap extension-apiserver-authentication',
  evidence: 'extension API servers no longer trust the old CA',
  outcome: NO_OUTCOME,
  needsApi: true,
  run: (secrets, context) =>
    dropExtensionCas(requireKubernetes(context).objects, isOldCaOf(secrets, context), { signal: context.signal }),
});

/**
 * Waits until every kubelet has renewed its Lease, which happens every 10 s. Node status is no proof: a Node stays Ready for 40 s after losing
 * the API.
 */
export const awaitKubelets = defineTask({
  kind: 'await-kubelets',
  does: 'check that every kubelet has joined again',
  evidence: 'every kubelet has renewed its Lease',
  outcome: NO_OUTCOME,
  needsApi: true,
  async run(_, context) {
    const { clock, signal, observation } = context;
    const nodes = (valueOf(observation.kubernetes)?.nodes ?? []).map(({ name }) => name);
    const renewals = async (): Promise<ReadonlyMap<string, number>> => {
      const { objects } = requireKubernetes(context);
      const leases = await listKind(objects, LEASES, { signal }, { namespace: 'kube-node-lease' });

      return new Map(leases.map(({ metadata, spec }) => [metadata.name, spec.renewTime]));
    };
    const before = await renewals();
    await sleep(clock, 12_000, signal);
    const after = await renewals();
    const blank = new Set(
      observation.nodes.flatMap(({ node, reached }) => (reached.kind === 'maintenance' ? node : [])),
    );
    const notRenewed = nodes.filter((name) => !blank.has(name) && after.get(name) === before.get(name));

    return notRenewed.length === 0
      ? undefined
      : `the kubelet of ${truncatedList(notRenewed)} to join with a new certificate`;
  },
});

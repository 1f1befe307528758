/**
 * Makes the VIP's holder release it, and measures the failover. Talos releases a VIP without stopping anything when its link leaves the config
 * (network/operator/vip.go resigns from the etcd election). That config is applied in try mode, so the node reverts by itself. With kube-vip,
 * the holder's pod is replaced instead.
 */
import { KUBERNETES_API_PORT } from '../../../base/kubernetes-port.ts';
import { IchorError, messageOf } from '../../../base/errors.ts';
import { monotonic, sleep, withDeadline } from '../../../base/system.ts';
import { canonicalConfig } from '../../../observe/machine-config/canonical.ts';
import { withReleasedVip } from '../../../observe/machine-config/release-vip.ts';
import { controlPlanes } from '../../../spec/model.ts';
import { hasKubeVip } from '../../../spec/vip.ts';
import { readAll } from '../../../talos-api/resources/kind.ts';
import { isInTryMode, readActiveAndStoredConfigs } from '../../../talos-api/resources/machine-config.ts';
import { addressKind } from '../../../talos-api/resources/network.ts';
import { deleteKubeVipPod } from '../../core/step/end-kube-vip.ts';
import { whenRunning } from '../../core/step/admissions.ts';
import { onNode, openNode, type OpenNode } from '../../core/step/change-node.ts';
import { TRY_MS, tryConfig } from '../../core/step/send-config.ts';
import type { StepContext, StepTools, VipDrill } from '../../core/step/step-context.ts';
import { defineStep, done, due } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';

type VipDrillDeps = Pick<StepTools, 'cluster' | 'clock' | 'reach' | 'openApi'>;

type ReleaseStep = NodeStep<{ address: string }>;

/** The action returns once another control plane answers at the VIP. */
export const releaseVip = defineStep<ReleaseStep>({
  kind: 'release-vip',
  scope: 'node',
  reads: ['stage'],
  readsKubernetes: true,
  deadlineMs: 10 * 60_000,
  describe: ({ node, args }) => `move the VIP ${args.address} away from ${node}`,
  judge: ({ node, args }, _observation, _before, accepted = 0) =>
    accepted > 0 ? done(`another control plane took over ${args.address}`) : due(`${node} to release ${args.address}`),
  action: {
    admit: whenRunning,
    run: onNode(async ({ args }, context, node) => {
      const drill = await release(context, node, args.address);
      context.onVipMoved?.(drill);
    }),
  },
});

export interface VipHolder {
  readonly address: string;
  readonly owner: string;
  /** The control planes that can take over the VIP. */
  readonly others: readonly string[];
}

const PROBE_MS = 200;
const PROBE_TIMEOUT_MS = 1_000;
/** The timeout for the VIP to move. A candidate that died without resigning blocks the election until its 60 s session expires. */
const MAX_MOVE_MS = 90_000;
const RETURN_MS = 30_000;
/** The interval for repeating the release, since the new kube-vip pod may win the address again. */
const RELEASE_AGAIN_MS = 20_000;

async function release(deps: StepContext, node: OpenNode, address: string): Promise<VipDrill> {
  const owner = node.name;
  const { signal, report } = deps;
  const before = { address, owner };

  if (hasKubeVip(deps.cluster)) {
    using api = deps.openApi({ host: node.reached.address, port: KUBERNETES_API_PORT });
    return await awaitFailover(deps, before, () => deleteKubeVipPod(api, owner, signal));
  }

  const configs = await readActiveAndStoredConfigs(node.session, node.options);
  if (configs === undefined) throw new IchorError('unreachable', `${owner} does not answer any more`);
  if (isInTryMode(configs))
    throw new IchorError('refused', `${owner} is running another config in try mode`, {
      hint: 'Wait until the try-mode config is kept or reverted, or run `ichor apply`.',
    });

  if (
    configs.persistent !== undefined &&
    canonicalConfig(configs.persistent.text) !== canonicalConfig(configs.active.text)
  )
    throw new IchorError(
      'refused',
      `${owner} has a different config staged for its next boot, which the drill would undo`,
      {
        hint: `Run \`ichor reboot ${owner}\` first to apply the staged config.`,
      },
    );

  const released = withReleasedVip(configs.active.text, address);
  if (released === undefined)
    throw new IchorError(
      'refused',
      `${owner} has the address ${address}, but its config does not declare it as a layer 2 VIP`,
      {
        hint: 'The address may be a static address of that node, or a VIP that a cloud provider manages.',
      },
    );

  try {
    await tryConfig(node, released);
    report(`${owner} is releasing ${address}`);
    return await awaitFailover(deps, before);
  } finally {
    await restoreConfig(deps, node, configs.active.text);
  }
}

/** Finds the owner of the VIP, and whether another control plane can take it. */
export async function readVip(deps: VipDrillDeps, signal: AbortSignal): Promise<VipHolder> {
  const { cluster } = deps;
  const address = cluster.network.vip;
  if (address === undefined)
    throw new IchorError('invalid-input', `${cluster.file} has no \`network.vip\`: there is nothing to move`);

  const holders = await findVipHolders(deps, address, signal);
  const [owner] = holders;
  if (owner === undefined)
    throw new IchorError('refused', `no control plane has the VIP ${address}`, {
      hint: '`ichor status` says what is missing. After a node fails, the VIP moves within a minute.',
    });

  if (holders.length > 1)
    throw new IchorError('refused', `${holders.join(' and ')} both have the VIP ${address}`, {
      hint: 'Either a node has the VIP as a static address, or another program announces the VIP too.',
    });

  const found = await Promise.all(
    controlPlanes(cluster).map(async ({ name }) => {
      if (name === owner) return [];
      const node = await openNode(name, { reach: deps.reach, signal });
      return node !== undefined && (await apiServerAnswers(deps, node.reached.address, signal)) ? [name] : [];
    }),
  );
  const others = found.flat();
  if (others.length === 0)
    throw new IchorError('refused', `no control plane other than ${owner} could take over the VIP`, {
      hint: 'A drill needs a second control plane whose API server is ready.',
    });

  if (!(await apiServerAnswers(deps, address, signal)))
    throw new IchorError('refused', `${address} does not answer on 6443 now, although ${owner} has it`, {
      hint: '`ichor status` shows details.',
    });

  return { address, owner, others };
}

async function findVipHolders(
  { cluster, reach }: VipDrillDeps,
  address: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const found = await Promise.all(
    controlPlanes(cluster).map(async ({ name }) => {
      const node = await openNode(name, { reach, signal });
      const addresses = node === undefined ? [] : await readAll(node.session, addressKind, node.options);
      return addresses.some((own) => own.address.split('/')[0] === address) ? [name] : [];
    }),
  );
  return found.flat();
}

/** Probes the API server over a new TLS connection. */
async function apiServerAnswers({ openApi }: VipDrillDeps, host: string, signal: AbortSignal): Promise<boolean> {
  using session = openApi({ host, port: KUBERNETES_API_PORT });
  try {
    await session.ready({ signal, timeoutMs: PROBE_TIMEOUT_MS });
    return true;
  } catch {
    signal.throwIfAborted();
    return false;
  }
}

/** Waits for the VIP to move. `again` releases it, and is repeated if the owner wins it back. */
async function awaitFailover(
  deps: StepContext,
  { address, owner }: Omit<VipHolder, 'others'>,
  again?: () => Promise<void>,
): Promise<VipDrill> {
  const { clock, signal, report } = deps;
  const startedAt = monotonic(clock);
  let releasedAt = Number.NEGATIVE_INFINITY;
  let lastAnswer = startedAt;
  let silentMs = 0;
  let isMissed = false;

  while (monotonic(clock) - startedAt < MAX_MOVE_MS) {
    if (again !== undefined && monotonic(clock) - releasedAt > RELEASE_AGAIN_MS) {
      await again();
      releasedAt = monotonic(clock);
      report(`${owner} is releasing ${address}`);
    }

    const askedAt = monotonic(clock);
    const isAnswering = await apiServerAnswers(deps, address, signal);

    if (isAnswering) {
      if (isMissed) silentMs = Math.max(silentMs, askedAt - lastAnswer);
      isMissed = false;
      lastAnswer = askedAt;
      const [next] = (await findVipHolders(deps, address, signal)).filter((name) => name !== owner);
      if (next !== undefined) return { address, from: owner, to: next, silentMs };
    } else isMissed = true;

    await sleep(clock, PROBE_MS, signal);
  }

  throw new IchorError('failed', `no control plane took over ${address} within ${MAX_MOVE_MS / 1_000} s`, {
    hint:
      again === undefined
        ? `The original config was restored on ${owner}, so the node can hold the VIP again. \`ichor logs NODE machined\` shows what the other control planes are doing.`
        : '`kubectl logs -n kube-system -l app.kubernetes.io/name=kube-vip-ds` shows what the other control planes are doing.',
  });
}

/** Restores the node's config. Uses its own signal, so that it also works after Ctrl-C. */
async function restoreConfig(
  { clock, report }: StepContext,
  { name, session }: OpenNode,
  config: string,
): Promise<void> {
  using deadline = withDeadline(clock, RETURN_MS);
  try {
    await session.applyConfiguration({ config, mode: 'no-reboot' }, { signal: deadline.signal });
    report(`restored the original config on ${name}`);
  } catch (reason) {
    report(
      `the config of ${name} could not be restored (${messageOf(reason)}): Talos reverts it automatically within ${TRY_MS / 60_000} minutes`,
    );
  }
}

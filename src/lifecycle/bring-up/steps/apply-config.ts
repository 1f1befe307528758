/**
 * Sends a machine in maintenance mode its config. An accepted call proves nothing, so the step is done when the machine presents a certificate
 * from the config's CA. Up to Talos 1.12, that happens after the install and the first boot from disk. An old boot medium first installs the
 * file's Talos, which then gets the config (docs/design/38).
 */
import { IchorError } from '../../../base/errors.ts';
import { isAtLeastMinor, minorOf } from '../../../catalog/version.ts';
import { readDisks, readSystemDisk } from '../../../observe/facts/disks.ts';
import { compareIdentity, readIdentity, readLinks } from '../../../observe/facts/identity.ts';
import { readTalosVersion } from '../../../observe/facts/machine.ts';
import {
  monotonicTime,
  nodeIn,
  read,
  valueOf,
  type MachineIdentity,
  type NodeObservation,
  type Observation,
} from '../../../observe/facts/observation.ts';
import { withEndpoint } from '../../../observe/machine-config/edit-config.ts';
import { withKubernetesAtMost } from '../../../observe/machine-config/kubernetes-images.ts';
import { likeItsCluster } from '../../../observe/machine-config/new-defaults.ts';
import { withRebuildMark, withRestoreMark, type RebuildScope } from '../../../observe/machine-config/run-marks.ts';
import { isTalosError } from '../../../talos-api/errors.ts';
import type { ApplyRequest } from '../../../talos-api/port-node.ts';
import { readAll } from '../../../talos-api/resources/kind.ts';
import { linkKind } from '../../../talos-api/resources/links.ts';
import { confirmText, type ConsentToken } from '../../core/consent/consent.ts';
import { changeNode, openNode, renderedConfig, specOf, type OpenNode } from '../../core/step/change-node.ts';
import type { Outcome } from '../../core/step/outcome.ts';
import type { ActionOutcome, StepContext, StepTools } from '../../core/step/step-context.ts';
import { defineStep, done, due, GO, pending, type Admission, type Judgement } from '../../core/step/step-kind.ts';
import type { Erasure, NodeStep, Texts } from '../../core/step/step.ts';
import { failOnWrongMachine } from '../../core/step/wrong-machine.ts';
import { checkLinks } from '../../network/index.ts';
import { installLosses, installsToDisk, resolveInstallDisk, willInstall } from '../../volumes/index.ts';
import { routeFrom } from '../install-route.ts';
import { installerConfigs } from '../installer-configs.ts';
import { diskFindings } from '../machine-checks.ts';
import { configFor } from '../older-install.ts';
import type { Card } from '../stored-links.ts';
import { pendingReturn, INSTALL_DEADLINE_MS } from '../whereabouts.ts';
import { assertTime } from '../no-time.ts';
import { summarizeContents } from '../../../images/disks/foreign.ts';
import { assertBootable, installerIn } from '../secure-boot.ts';
import { decimalSize } from '../../../base/byte-size.ts';
import { reservationObstacles } from '../../config/index.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';

/**
 * `without` lists new-cluster defaults that this cluster lacks. `rebuilds` adds a rebuild mark to the config. `mayRun` means that the
 * unreachable machine may be configured already. `form` is the older Talos version whose config format to use.
 */
type ApplyStep = NodeStep<
  {
    disk?: string;
    hasNoKnownContent?: true;
    kubernetes?: string;
    without?: Texts;
    rebuilds?: RebuildScope;
    /** The backup to name in the config's restore mark. */
    restores?: string;
    mayRun?: true;
    form?: string;
    /** The Talos of an old boot medium, for the plan's readers. The step asks the machine itself. */
    medium?: string;
    /** The endpoint to use until that of the file exists. */
    endpoint?: string;
    overwrites?: Texts;
  } & Partial<Erasure>
>;

export const applyConfig = defineStep<ApplyStep>({
  kind: 'apply-config',
  scope: 'node',
  reads: ['stage', 'systemDisk'],
  deadlineMs: INSTALL_DEADLINE_MS,
  obstacles: reservationObstacles,
  traits: ({ args: { destroys, confirm, rebuilds, endpoint, overwrites } }) => ({
    // The endpoint changes in a later round, whose pod probe needs a baseline from before the run.
    affectsTraffic: endpoint !== undefined,
    enrollsMachine: true,
    overwrites,
    pulls: 'installer',
    continuesRebuild: rebuilds === 'cluster',
    destroys: destroys && confirm ? { destroys, confirm } : undefined,
  }),
  outcome,
  describe(step) {
    const { kubernetes = '', without = [] } = step.args;
    return [
      `send ${step.node} its machine config`,
      ...(kubernetes === '' ? [] : [`with Kubernetes ${kubernetes} to match the cluster`]),
      ...(without.length === 0 ? [] : [`without ${without.join(', ')} to match the other nodes`]),
    ].join(', ');
  },
  judge,
  action: {
    settleMs: 30_000,
    admit,
    run,
  },
});

/** The config is sent twice at most: a power cut may explain one return to maintenance mode, but a second means that the install fails. */
const MAX_SEND_ATTEMPTS = 2;

function judge(step: ApplyStep, observation: Observation, before?: Observation, accepted = 0): Judgement {
  const name = step.node;
  const node = nodeIn(observation, name);

  switch (node?.reached.kind) {
    case 'secure':
      return done(`left maintenance mode: answers at ${node.reached.address} with this cluster's certificates`);
    case 'maintenance': {
      const hasRebooted = before !== undefined && isAnotherBoot(nodeIn(before, name), node);
      const isNewlyInstalled = before !== undefined && !isInstalled(nodeIn(before, name)) && isInstalled(node);
      if (!hasRebooted || accepted === 0 || isNewlyInstalled) return due(`${name} to leave maintenance mode`);
      if (accepted < MAX_SEND_ATTEMPTS)
        return due(`${name} to accept its config again, after it returned to maintenance mode`);

      return {
        kind: 'failed',
        code: 'failed',
        message: `${name} accepted its config ${accepted} times but returned to maintenance mode each time, so Talos cannot be installed`,
        hint: 'Usually the installer image cannot be pulled, or the disk cannot be written. Check the console of the machine.',
      };
    }
    case 'foreign':
    case 'mistaken':
      return failOnWrongMachine(name, node.reached);
    default:
      return accepted === 0 && before === undefined
        ? pending(
            `${name} to come back with its config (${node?.reached.why ?? 'not observed yet'})`,
            node?.reached.hint ??
              'The config may have changed the address of the node. `ichor discover` lists the machines on the network.',
          )
        : pendingReturn(name, node, monotonicTime(observation), step.impact !== 'live');
  }
}

function isInstalled(node: NodeObservation | undefined): boolean {
  return node !== undefined && valueOf(node.facts.systemDisk) != null;
}

/** Maintenance mode generates a new certificate on each boot. */
function isAnotherBoot(before: NodeObservation | undefined, node: NodeObservation): boolean {
  const [earlier, now] = [before, node].map((seen) =>
    seen?.reached.kind === 'maintenance' ? seen.reached.fingerprint : undefined,
  );
  return earlier !== undefined && now !== undefined && earlier !== now;
}

function admit(step: ApplyStep, observation: Observation, accepted = 0): Admission {
  const node = nodeIn(observation, step.node);
  const reached = node?.reached;
  if (reached?.kind === 'maintenance') return GO;
  if (accepted > 0)
    return { ...pendingReturn(step.node, node, monotonicTime(observation), step.impact !== 'live'), kind: 'wait' };

  // An earlier run may have configured the machine already.
  const { why, hint } = reached?.kind === 'unreachable' ? reached : {};
  return {
    kind: 'wait',
    waitingFor: `${step.node} to answer${why === undefined ? '' : ` (${why})`}`,
    hint,
  };
}

/** The config holds the cluster's keys, so the machine is verified again on the same connection that sends it. */
async function run(step: ApplyStep, context: StepContext): Promise<ActionOutcome> {
  await context.secretsMade;
  // The node's API waits for open connections before it switches to the cluster's certificates.
  const options = { mode: 'maintenance', goesAway: true } as const;

  return changeNode(
    step,
    context,
    async (node) => {
      const config = configToInstall(step, context);
      const identity = await assertIdentity(context, node);
      await assertLinks(context, node);
      const machine = await readMachine(context, node);
      const why =
        (machine && (await assertDisks(context, node, { config, identity, machine }))) ??
        (await assertTime(context, node, config));
      if (why !== undefined) return { kind: 'retry', why };

      const requests = requestsFor(step, context, machine);
      for (const request of requests) await dryRunConfig(node, request.config);
      for (const request of requests) await node.session.applyConfiguration(request, node.options);

      if (requests.length > 1)
        context.report(
          `the boot media has Talos ${machine?.talos}, so Ichor sends the full config once ${specOf(context, node.name).talos} is installed`,
        );

      return { kind: 'accepted' };
    },
    options,
  );
}

interface Machine {
  readonly disks: Awaited<ReturnType<typeof readDisks>>;
  readonly systemDisk: Awaited<ReturnType<typeof readSystemDisk>>;
  readonly talos: string;
  readonly cards: readonly Card[];
}

/** Undefined for a container. */
async function readMachine(tools: StepTools, { name, session, options }: OpenNode): Promise<Machine | undefined> {
  if (!installsToDisk(specOf(tools, name))) return undefined;

  const [disks, systemDisk, talos, links] = await Promise.all([
    readDisks(session, options),
    readSystemDisk(session, options),
    readTalosVersion(session, options),
    readAll(session, linkKind, options),
  ]);
  const cards = links.filter(({ type, kind }) => type === 'ether' && kind === '');

  return { disks, systemDisk, talos, cards };
}

/** What the machine gets now, in order. `auto` is the only apply mode that every Talos version accepts in maintenance mode. */
function requestsFor(step: ApplyStep, tools: StepTools, machine: Machine | undefined): readonly ApplyRequest[] {
  const config = configToInstall(step, tools);
  const { form, kubernetes } = step.args;
  if (machine?.systemDisk !== null || (form !== undefined && isAtLeastMinor(machine.talos, minorOf(form))))
    return [{ config, mode: 'auto' }];

  const { talos, disks, cards } = machine;
  const node = specOf(tools, step.node);
  const route = routeFrom(talos, { node, wanted: renderedConfig(tools, node.name), kubernetes });
  if (route.kind === 'old-form')
    return [{ config: configToInstall({ ...step, args: { ...step.args, form: talos } }, tools), mode: 'auto' }];

  // Without a route, the machine's own refusal says what is wrong.
  if (route.kind !== 'install-first') return [{ config, mode: 'auto' }];

  const target = resolveInstallDisk(config, disks);
  if (target.kind !== 'found')
    throw new IchorError(
      'refused',
      `${node.name} has booted Talos ${talos}, and Ichor cannot tell which disk its config selects`,
      {
        hint: `${NOTHING_CHANGED} Select the install disk by its serial number, or boot an image of ${node.talos}.`,
      },
    );

  const { stored, active } = installerConfigs(config, talos, target.disk.devPath, cards);
  return [
    { config: stored, mode: 'staged' },
    { config: active, mode: 'try', tryTimeoutMs: UNTIL_REBOOT_MS },
  ];
}

/** A config in try mode must outlast the slowest install. */
const UNTIL_REBOOT_MS = 24 * 60 * 60_000;

export function configToInstall({ node, args }: ApplyStep, tools: StepTools): string {
  const { kubernetes = '', without = [], form, endpoint, rebuilds, restores } = args;
  const wanted = renderedConfig(tools, node);
  const whole = withKubernetesAtMost((form && configFor(form, wanted)) ?? wanted.config, kubernetes);
  const talos = form ?? specOf(tools, node).talos;
  const joining = endpoint === undefined ? whole : withEndpoint(whole, endpoint, talos);
  const own = likeItsCluster(joining, without, talos);

  if (restores !== undefined) return withRestoreMark(own, restores);

  return rebuilds === undefined ? own : withRebuildMark(own, rebuilds);
}

/** Has the machine validate the config that the step will send. Rejects with Talos' error if it refuses, and is false if it does not answer. */
export async function validateInstall(step: ApplyStep, tools: StepTools, signal: AbortSignal): Promise<boolean> {
  const node = await openNode(step.node, { ...tools, signal }, 'maintenance');
  if (node === undefined) return false;

  await tools.secretsMade;
  await assertIdentity(tools, node);
  for (const { config } of requestsFor(step, tools, await readMachine(tools, node)))
    await node.session.applyConfiguration({ config, mode: 'auto', dryRun: true }, node.options);

  return true;
}

/** Checks the node's links before the config is sent. The planner could not check a machine that was off, or a VM that this run created. */
async function assertLinks(context: StepContext, { name, session, options }: OpenNode): Promise<void> {
  const findings = checkLinks(context.cluster, specOf(context, name), await readLinks(session, options));
  const blocker = findings.find(({ severity }) => severity === 'error');
  if (blocker !== undefined)
    throw new IchorError('refused', blocker.message, { hint: `Nothing was sent to the machine. ${blocker.hint}` });
}

/** Verifies the machine's identity again, since it may have been swapped after it was found. */
async function assertIdentity(
  context: StepTools,
  { name, session, reached, options }: OpenNode,
): Promise<MachineIdentity> {
  const identity = await readIdentity(session, options);
  const verdict = compareIdentity(specOf(context, name), identity);
  if (verdict.kind !== 'other') return identity;
  throw new IchorError('identity-mismatch', `the machine at ${reached.address} is not ${name}: ${verdict.why}`, {
    hint: 'Nothing was sent to the machine.',
  });
}

/**
 * Checks the disks that the install overwrites, since the plan may predate the first contact with the machine. Returns a wait reason if disk
 * facts are still missing.
 */
async function assertDisks(
  context: StepContext,
  open: OpenNode,
  {
    config,
    identity,
    machine,
  }: { readonly config: string; readonly identity: MachineIdentity; readonly machine: Machine },
): Promise<string | undefined> {
  const { name, reached } = open;
  const { disks, systemDisk, talos } = machine;
  const node = specOf(context, name);
  const seen = nodeIn(context.observation, name);
  if (seen === undefined) throw new IchorError('internal', `${name} was not observed`);

  const facts = {
    ...seen.facts,
    identity: read(identity, 'SystemInformations'),
    disks: read(disks, 'Disks'),
    systemDisk: read(systemDisk, 'SystemDisks'),
    talos: read(talos, 'Version'),
  };
  const observed = { node: name, reached, facts };
  const blocker = diskFindings(context.cluster, { node, observed, config }).find(
    ({ severity }) => severity === 'error',
  );
  if (blocker !== undefined)
    throw new IchorError('refused', blocker.message, blocker.hint === undefined ? {} : { hint: blocker.hint });

  if (willInstall(node, observed)) await assertBootable(node, open, installerIn(config));
  const { losses, names, unread } = installLosses(node, observed, config);
  const missing = names.map((lost): ConsentToken => `erase:${lost}`).filter((word) => !context.confirmed.has(word));
  if (losses.length > 0 && missing.length > 0)
    throw new IchorError('refused', `${name} would lose ${summarizeContents(losses).join(', ')}`, {
      hint: `To allow that, run the command again with ${confirmText(missing)}.`,
    });

  const [first] = unread;
  if (first === undefined || (names.length > 0 && missing.length === 0)) return undefined;

  return `${name} to report ${first}`;
}

/** Has the node validate the config. Up to Talos 1.12, a dry run in maintenance mode gives the same response for any config. */
async function dryRunConfig({ name, session, options }: OpenNode, config: string): Promise<void> {
  try {
    await session.applyConfiguration({ config, mode: 'auto', dryRun: true }, options);
  } catch (reason) {
    if (!isTalosError(reason, 'invalid-argument')) throw reason;
    throw new IchorError('failed', `${name} refuses its config: ${reason.message}`, {
      cause: reason,
      hint: reason.message.includes('not registered')
        ? `${NOTHING_CHANGED} The machine has booted a Talos that is too old for its config. Boot it from a newer image (\`ichor image urls\`).`
        : `${NOTHING_CHANGED} \`ichor render\` writes the config that was refused. \`ichor check\` may show the cause.`,
    });
  }
}

function outcome({ impact, args }: ApplyStep): Outcome {
  const { disk = '', kubernetes, without = [], mayRun, hasNoKnownContent } = args;
  if (mayRun === true)
    return {
      goal: 'wait for NODES',
      does: ['then update it, or reinstall it if its disk is blank'],
    };

  // `/dev/sda: WD Black, serial 2TB1, 2000.4 GB (1863.0 GiB); holds STATE`
  const [, path, model, size] = /^(\S+): (.*?)(?:, serial .*)?, ([\d.]+) GB /.exec(disk) ?? [];
  const install = path === undefined ? 'install Talos' : `install Talos on ${path}`;

  return {
    change: 'add',
    goal: 'add NODES',
    goalIfReplaced: 'replace NODES',
    does: [
      impact === 'live' ? 'apply the machine config' : install,
      ...(args.medium === undefined ? [] : [`run the installer from Talos ${args.medium}`]),
      ...(args.endpoint === undefined ? [] : ['join through the old endpoint']),
      ...(kubernetes === undefined ? [] : [`join with Kubernetes ${kubernetes}`]),
      ...(without.length === 0
        ? []
        : [`turn off these new-cluster defaults to match the other nodes: ${without.join(', ')}`]),
    ],
    overwrites: hasNoKnownContent && `${path ?? 'the install disk'} (looks empty)`,
    finished: 'machine config sent',
    detail: path === undefined ? undefined : `${model}, ${decimalSize(Number(size) * 1e9)}`,
  };
}

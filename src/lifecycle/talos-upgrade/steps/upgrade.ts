/**
 * Upgrades a node to another image (version, extensions or kernel arguments). Done when the node reports that image, is back in etcd and is
 * Ready. An accepted call is not enough, since the node may boot its old image.
 */
import { isAtLeastMinor } from '../../../catalog/version.ts';
import { argumentDrift, installerDrift, type WantedImage } from '../../../images/drift.ts';
import type { InstallerRecord } from '../../../kubernetes/installer-record.ts';
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import { bootedSlot, hasUnknownDefault } from '../../../observe/facts/grub-entries.ts';
import { installerState } from '../../../observe/facts/installer.ts';
import { readTalosVersion } from '../../../observe/facts/machine.ts';
import { readyWait, isBootStuck } from '../../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { configValues, isEmpty } from '../../../talos/config-values.ts';
import { valueAt } from '../../../talos/effective/accessors.ts';
import { nodeImageDrift, type NodeImageDrift, needText } from '../../config/index.ts';
import { admitWithVoters } from '../../core/step/admit-voters.ts';
import { specOf, changeNode, type OpenNode } from '../../core/step/change-node.ts';
import { followSequence } from '../../core/step/follow-sequence.ts';
import { checkNodeHealthy, BOOT_MENU, cameUpWithoutConfig, type RecoveryArguments } from '../../core/step/node-back.ts';
import { rebootModeOf, sendPower } from '../../core/step/node-power.ts';
import type { Outcome } from '../../core/step/outcome.ts';
import { pullImage } from '../../core/step/pull-image.ts';
import { readRunningConfig } from '../../core/step/send-config.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import {
  defineStep,
  done,
  due,
  GO,
  pending,
  wait,
  type Admission,
  type Judgement,
  sends,
} from '../../core/step/step-kind.ts';
import type { NodeStep, Texts } from '../../core/step/step.ts';
import { detectDowngrade } from '../../core/step/traits.ts';
import { prefetchInstaller } from '../prefetch-installer.ts';
import { withInstallerRecorded, recordUpgradedFrom } from '../record-installer.ts';
import { confirmInstaller } from '../record-installers.ts';
import { installerStore, isInstalledForNextBoot, otherImageObstacles, runInstaller } from '../run-installer.ts';
import { isCustomInstaller } from '../../../images/same-installer.ts';
import { bypassedDefault, nextBootText } from '../../../observe/facts/boot-entries.ts';
import { recordGrubFallback } from '../grub-default.ts';
import { sendDuringBoot, sendInstallerSettings, storeForNextBoot, type UpgradeConfig } from '../upgrade-config.ts';
import { refuseBypassedDefault } from '../last-good-image.ts';
import { stageInstaller } from './name-installer.ts';
import { isInstallerImageChange } from '../../../observe/machine-config/inert-differences.ts';
import { assertBootable } from '../../bring-up/index.ts';
import { prepareRollback } from '../failed-image.ts';
import { outcomeForUpgradeError } from '../upgrade-errors.ts';

export type UpgradeStep = NodeStep<
  UpgradeConfig &
    RecoveryArguments & {
      installer: string;
      talos: string;
      schematic: string;
      schematicOlder?: string;
      extensions?: Texts;
      /** The image may have more than `extensions`. */
      mayHaveMore?: true;
      fromTalos: string;
      fromSchematic: string;
      addedExtensions: Texts;
      removedExtensions: Texts;
      addedArgs: Texts;
      removedArgs: Texts;
      /** Parts of the config that the image needs. */
      needs: Texts;
      /** Config documents that only the new Talos knows. They are sent during its first boot, which waits for them. */
      afterBoot?: Texts;
      /** Changes that belong to this image and wait for a consent. An unattended run leaves the image with them. */
      waitsWith?: Texts;
      /** An earlier run has brought another control plane to this version. */
      isResumed?: true;
      /** An earlier run has installed the image, and the node has not booted it yet. */
      isInstalled?: true;
      /** The node's boot does not finish, and this image may be the cure. */
      isStuck?: true;
      persistentBoot?: true;
      /** The node's reported facts are the same for both images, so only the installer record distinguishes them. */
      isByRecord?: true;
      /** The node runs this image already, but without these kernel arguments. */
      lacks?: Texts;
      /** The step only announces the upgrade that follows the node's boot. */
      isAfterBoot?: true;
      /** Set by an unattended run, under `limits.upgradeOnlyControlPlane`. */
      isAllowedOutage?: true;
    }
>;

export const upgrade = defineStep<UpgradeStep>({
  kind: 'upgrade',
  scope: 'node-and-control-planes',
  reads: [
    'stage',
    'talos',
    'bootId',
    'schematic',
    'extensions',
    'kernelArgs',
    'systemDisk',
    'etcd',
    'kubernetesNode',
    'mayFallBack',
    'bootFailure',
    'isUpgradeBoot',
    'bootEntries',
  ],
  readsKubernetes: true,
  // Allows 70 minutes for Talos to revert a failed boot, 20 for the installer pull, and 10 each for the drain and server firmware.
  deadlineMs: 110 * 60_000,
  sendsConfig: 'other',
  settles: (step, difference) => sends(step, difference) || isInstallerImageChange(difference),
  traits: ({ args }) => ({
    upgrades: args.role === 'controlplane' && args.isAfterBoot !== true ? 'control-plane' : 'talos',
    pulls: 'installer',
    mayBreakAddons: true,
    isRoutine: true,
    isRevertible: true,
    isAllowedOutage: args.isAllowedOutage === true,
    repairs: args.isStuck === true,
    // Not etcd: its repair needs a reboot, which has to wait for Talos' fallback.
    needsComponents: ['kubelet'],
    sends: args.places,
    waitsWith: args.waitsWith,
    followsBoot: args.isAfterBoot === true,
    isOfStage: true,
    needsBackup: args.role !== 'controlplane' || args.isAfterBoot ? undefined : args.isResumed ? 'resumed' : 'routine',
    setsVersion: { product: 'Talos', from: args.fromTalos, to: args.talos },
    downgrade: detectDowngrade('Talos', args.fromTalos, args.talos),
  }),
  outcome,
  describe,
  obstacles: (step, context) => otherImageObstacles(step, step.args.installer, context),
  judge,
  afterwards: confirmInstaller,
  rollback: {
    prepare: (step, context, node) =>
      prepareRollback(context, node, (seen) => driftFromTargetImage(step, seen).kind === 'same'),
    whyNotBack: (step, node) =>
      step.args.isByRecord !== true && driftFromTargetImage(step, node).kind === 'same'
        ? `${step.node} has rebooted, and still runs ${runsText(node)}`
        : undefined,
  },
  action: {
    // The node inspects the image and queries every etcd member before it starts.
    settleMs: 30_000,
    admit,
    prefetch: prefetchInstaller,
    // The upgrade reboots the node.
    run: (step, context) => changeNode(step, context, (node) => run(step, context, node), { goesAway: true }),
  },
});

function outcome({ args, reason }: UpgradeStep): Outcome {
  const verb = detectDowngrade('Talos', args.fromTalos, args.talos) === undefined ? 'upgrade' : 'downgrade';
  const isSame = args.fromTalos === args.talos;
  const image = [
    ...args.addedExtensions.map((name) => `add extension ${name}`),
    ...args.removedExtensions.map((name) => `remove extension ${name}`),
    ...args.addedArgs.map((text) => `add kernel argument ${text}`),
    ...args.removedArgs.map((text) => `remove kernel argument ${text}`),
  ];

  // If only an overlay or the order of kernel arguments differs, show the step's reason instead.
  const unnamed = isSame && image.length === 0 ? reason.fact.split('; ') : [];
  return {
    goal: isSame ? 'change the Talos image' : `${verb} Talos ${args.fromTalos} -> ${args.talos}`,
    isGoalOfSettings: isSame,
    finished: isSame ? 'booted the new Talos image' : `${verb}d to Talos ${args.talos}`,
    does: args.isInstalled
      ? ['drain', 'reboot into the image that is already installed']
      : ['drain', isSame ? 'install the new image' : `${verb} to ${args.talos}`, 'reboot'],
    settings: [
      ...(unnamed.length === 0 && isCustomInstaller(args.installer) ? [`use the installer ${args.installer}`] : []),
      ...image,
      ...unnamed,
      ...[...args.needs, ...(args.afterBoot ?? [])].map(needText),
      ...(args.changes ?? []),
    ],
  };
}

function describe(step: UpgradeStep): string {
  const from = step.args.fromTalos;
  const to = step.args.talos;
  const changes = [
    ...step.args.addedExtensions.map((name) => `+${name}`),
    ...step.args.removedExtensions.map((name) => `−${name}`),
    ...step.args.addedArgs.map((text) => `+${text}`),
    ...step.args.removedArgs.map((text) => `−${text}`),
  ];
  const what = from === to ? `to another image of ${to}` : `from ${from} to ${to}`;
  const needs = [...step.args.needs, ...(step.args.afterBoot ?? [])];
  const settings = [...needs, ...(step.args.changes ?? [])];
  const lead = needs.length === 0 && step.args.removesFirst === true ? '' : 'with ';
  const along = settings.length === 0 ? '' : `, ${lead}${settings.join(', ')}`;
  const verb = detectDowngrade('Talos', from, to) === undefined ? 'upgrade' : 'downgrade';

  return `${verb} ${step.node} ${what}${changes.length === 0 ? '' : ` (${changes.join(' ')})`}${along}`;
}

function judge(step: UpgradeStep, observation: Observation, before?: Observation): Judgement {
  if (step.args.isAfterBoot === true) return { kind: 'replan', why: 'it has booted the Talos on its disk' };

  const node = nodeIn(observation, step.node);
  if (node === undefined) return pending(`${step.node} to be observed`);
  if (node.reached.kind === 'maintenance') return cameUpWithoutConfig(node.node);

  // Keep waiting even if another machine answers, since a VIP or DHCP lease may move while the node is down.
  if (node.reached.kind !== 'secure')
    return pending(
      `${step.node} to answer again (${node.reached.why})`,
      `The console of the machine shows the progress. If the new version does not start, boot the old one by hand. ${BOOT_MENU}`,
    );

  const stage = valueOf(node.facts.stage);
  if (stage === undefined) return pending(`${step.node} to report its stage`);
  if (stage.stage !== 'running' && stage.stage !== 'booting') return pending(`${step.node} to finish ${stage.stage}`);

  const image = driftFromTargetImage(step, node);
  switch (image.kind) {
    case 'unknown':
      return pending(`${step.node} to report its Talos image (${image.why})`);
    case 'differs':
      return isUp(step, node) && hasRebooted(node, before)
        ? oldImageFailure(step, node, image.drift.text)
        : due(`${step.node} to run ${step.args.talos} (now: ${runsText(node)})`);
    case 'same':
      return waitsForDocuments(step, node) ? due(`${step.node} to finish booting`) : judgeReturn(step, node);
  }
}

/** Whether the node's boot has come as far as it can. An image in its first boot must not replace its fallback. */
function isUp({ args }: UpgradeStep, node: NodeObservation): boolean {
  if (valueOf(node.facts.stage)?.stage === 'running') return true;
  return args.isStuck === true && isBootStuck(node) && valueOf(node.facts.mayFallBack) === false;
}

function waitsForDocuments(step: UpgradeStep, node: NodeObservation): boolean {
  const isBooting = valueOf(node.facts.stage)?.stage === 'booting';
  return (
    (step.args.afterBoot ?? step.args.latePlaces) !== undefined &&
    isBooting &&
    driftFromTargetImage(step, node).kind === 'same'
  );
}

/** Checks that a node which runs the desired image has recovered. */
function judgeReturn(step: UpgradeStep, node: NodeObservation): Judgement {
  const missing = checkNodeHealthy(step, node);
  if (missing !== undefined) return missing;

  const isReady = valueOf(node.facts.kubernetesNode)?.ready === true;
  const mayFallBack = valueOf(node.facts.mayFallBack) === true;
  if (isReady && mayFallBack) return pending(`Talos on ${node.node} to keep the new version for its next boot`);

  const rest = mayFallBack
    ? 'registered; until a CNI runs, a reboot rolls back to the previous version'
    : 'registered, waits for a CNI';
  return done(`runs ${runsText(node)}, ${isReady ? 'Node Ready' : rest}`);
}

function oldImageFailure(step: UpgradeStep, node: NodeObservation, text: readonly string[]): Judgement {
  const entries = bypassedDefault(node);
  // The run ends only when the node is back, so that it can release its Lease on an only control plane.
  if (entries !== undefined)
    return (
      checkNodeHealthy(step, node) ?? {
        kind: 'failed',
        code: 'failed',
        message: `${step.node} was started from its boot menu: ${nextBootText(entries)}`,
        hint: 'Take the change out of the file or correct it, and run `ichor apply` before the node reboots or loses power. That makes the running image the default again.',
      }
    );

  const why = valueOf(node.facts.bootFailure);
  if (why === undefined && bootedSlot(node) !== undefined && node.facts.kubernetesNode.kind === 'unread')
    return {
      kind: 'pending',
      waitingFor: `the Kubernetes API, to see why ${step.node} still runs ${runsText(node)}`,
      hint: 'If you chose the old image in the boot menu, run `ichor apply` before the node reboots or loses power.',
      patienceMs: 10 * 60_000,
      isFault: true,
    };

  if (why !== undefined)
    return {
      kind: 'failed',
      code: 'failed',
      message: `${step.node} rolled back to ${runsText(node)}: its first boot of ${step.args.talos} failed: ${why}`,
      hint: 'No other node is taken down. Correct the cause in the file, then run this again.',
    };

  const menu = hasUnknownDefault(node)
    ? ' If you chose the old entry in the boot menu, the new one is still the default: `ichor rollback NODE` corrects that.'
    : '';

  return {
    kind: 'failed',
    code: 'failed',
    message: `${step.node} rebooted and still runs ${runsText(node)}, not ${step.args.installer} (${text.join('; ')})`,
    hint:
      step.args.persistentBoot === true
        ? 'The node boots from the network at every start: its boot server may have given it the old version. Run `ichor serve netboot`, which serves the installed version. Otherwise a step of the upgrade failed, and the console says which.'
        : `A step of the upgrade may have failed, the new boot entry may not have started, or the installer may differ from the one in the file. The console shows the cause.${menu} Up to Talos 1.12, a node whose pods cannot move pulls the installer again while it boots, when no registry in the cluster runs.`,
  };
}

/** Admits the upgrade only when all the facts that it depends on have been read. */
function admit(step: UpgradeStep, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return wait(`${step.node} to answer`);
  if (waitsForDocuments(step, node)) return GO;
  if (!isUp(step, node)) return wait(`${step.node} to be running`);

  // Never upgrade a node to the image that it already runs; it may just not be ready yet.
  const image = driftFromTargetImage(step, node);
  if (image.kind !== 'differs')
    return {
      kind: 'wait',
      waitingFor:
        image.kind === 'same' ? `${step.node} to be ready` : `${step.node} to report its Talos image (${image.why})`,
    };

  if (valueOf(node.facts.bootId) === undefined)
    return wait(`${step.node} to report its boot id, which shows that it has rebooted`);

  const kubernetes = valueOf(node.facts.kubernetesNode);
  const waitsForCni = step.args.cni === 'none' && kubernetes?.waitsForCni === true;
  if (kubernetes?.ready !== true && !waitsForCni && !isBootStuck(node)) return wait(readyWait(node));

  return admitWithVoters(step, observation);
}

function driftFromTargetImage(step: UpgradeStep, node: NodeObservation): NodeImageDrift {
  const reported = nodeImageDrift(node, targetImage(step));
  if (step.args.lacks !== undefined && reported.kind === 'same') {
    const { kernelArgs } = node.facts;
    if (kernelArgs.kind === 'unread') return { kind: 'unknown', why: kernelArgs.why };
    const left = step.args.lacks.filter((argument) => !kernelArgs.value.commandLine.includes(argument));
    return left.length === 0 ? reported : { kind: 'differs', drift: argumentDrift(left) };
  }

  if (step.args.isByRecord !== true || reported.kind !== 'same') return reported;

  const { kubernetesNode, bootId, isUpgradeBoot } = node.facts;
  const proof = valueOf(kubernetesNode)?.installer?.writtenIn === undefined ? [] : [isUpgradeBoot];
  const missing = [kubernetesNode, bootId, ...proof].find((fact) => fact.kind === 'unread');
  if (missing !== undefined) return { kind: 'unknown', why: missing.why };

  const { installer } = step.args;
  const state = installerState(node, installer);
  return state?.verdict === 'same' ? reported : { kind: 'differs', drift: installerDrift(state?.from, installer) };
}

function toInstallerRecord({ node, args }: UpgradeStep, { observation }: StepContext): InstallerRecord {
  const seen = args.isByRecord === true ? nodeIn(observation, node) : undefined;
  return { image: args.installer, talos: args.talos, writtenIn: seen && valueOf(seen.facts.bootId) };
}

function targetImage(step: UpgradeStep): WantedImage {
  const older = step.args.schematicOlder;
  return {
    talos: step.args.talos,
    installer: step.args.installer,
    schematicId: step.args.schematic,
    schematicIdOlder: typeof older === 'string' ? older : undefined,
    ...(step.args.extensions === undefined
      ? {}
      : { extensions: step.args.extensions, mayHaveMore: step.args.mayHaveMore === true }),
  };
}

function runsText(node: NodeObservation): string {
  const schematic = valueOf(node.facts.schematic);
  const extensions = valueOf(node.facts.extensions) ?? [];

  return [
    valueOf(node.facts.talos) ?? 'an unknown version',
    ...(schematic === undefined ? [] : [`schematic ${schematic.slice(0, 12)}`]),
    extensions.length === 0 ? 'no extensions' : `extensions ${extensions.join(', ')}`,
  ].join(', ');
}

/**
 * Pulls the installer first, to detect an unreachable registry before any disruption. Then stages the config that the image needs, drains the
 * node and upgrades it. The engine, not Talos, keeps two control planes from upgrading at once.
 */
async function run(step: UpgradeStep, context: StepContext, node: OpenNode): Promise<ActionOutcome | void> {
  const seen = nodeIn(context.observation, node.name);
  if (seen !== undefined && waitsForDocuments(step, seen)) return sendDuringBoot(step, node, context);

  if (seen !== undefined) refuseBypassedDefault(seen);
  const installer = step.args.installer;
  await assertBootable(specOf(context, node.name), node, installer);
  context.report(
    `${node.name} pulls ${isCustomInstaller(installer) ? installer : `the installer of ${step.args.talos}`}`,
    'detail',
  );
  const store = await installerStore(node);
  const image = (await context.prefetched?.()) ?? (await pullImage(node, installer, store, context));
  const isInstalled = !(await needsLegacyCall(node)) && (await isInstalledForNextBoot(node, image));
  await sendInstallerSettings(step, node, context);

  // The settings that were just sent decide on the call.
  const isLegacy = !isInstalled && (await needsLegacyCall(node));
  await storeForNextBoot(step, node, context);
  if (isLegacy) return upgradeByLegacyCall(step, context, node);

  // Install only after the drain, which may stall or fail, because any reboot after the install starts the new image.
  const clearing = await context.clearNode(async () => {
    if (!isInstalled) {
      context.report(`${node.name} runs the installer`, 'detail');
      // Pull the installer again after the drain, since Talos deletes an unused image after an hour.
      const pulled = await pullImage(node, installer, store, context);
      await recordGrubFallback(context, node.name, { ...step.args, installer: pulled });
      await runInstaller(node, pulled, store);
      context.report(`${node.name} starts ${step.args.talos} with its next boot`, 'detail');
    }

    await recordUpgradedFrom(context, node.name);
    await stageInstaller(node, installer, context);
  });

  return clearing.kind === 'retry'
    ? clearing
    : withInstallerRecorded(context, node.name, toInstallerRecord(step, context), () =>
        sendPower(node, context, { kind: 'reboot' }),
      );
}

/**
 * True if the upgrade must use MachineService. LifecycleService exists only from Talos 1.13 on, and does not pass
 * `machine.install.extraKernelArgs` to the installer. A node that relies on that field (GRUB, installed before 1.12) would lose its kernel
 * arguments.
 */
async function needsLegacyCall(node: OpenNode): Promise<boolean> {
  if (!isAtLeastMinor(await readTalosVersion(node.session, node.options), '1.13')) return true;
  const documents = configValues(await readRunningConfig(node)) ?? [];
  return documents.some((document) => !isEmpty(valueAt(document, 'machine', 'install', 'extraKernelArgs') ?? []));
}

/** Upgrades through MachineService.Upgrade, which pulls the installer again, checks all etcd members on a control plane, and reboots by itself. */
async function upgradeByLegacyCall(
  step: UpgradeStep,
  context: StepContext,
  node: OpenNode,
): Promise<ActionOutcome | void> {
  const image = step.args.installer;
  const clearing = await context.clearNode();
  if (clearing.kind === 'retry') return clearing;

  await recordUpgradedFrom(context, node.name);
  await recordGrubFallback(context, node.name, step.args);
  await stageInstaller(node, image, context);
  context.report(`${node.name} upgrades`, 'detail');

  try {
    // Stage the upgrade if the pods must stay, because Talos runs its own drain for any other upgrade. There are two exceptions. With a persistent
    // network boot, the boot server would keep serving the old version, since a staged upgrade installs while the API is closed. With
    // `--reboot-mode powercycle`, the staged upgrade's second boot would ignore the flag; only the file's setting prevents kexec there, through
    // its sysctl.
    const stage = !clearing.isDrained && step.args.persistentBoot !== true && context.rebootMode !== 'powercycle';
    return await withInstallerRecorded(context, node.name, toInstallerRecord(step, context), async () => {
      const { actorId } = await node.session.upgrade(
        { image, stage, rebootMode: rebootModeOf(context, node.name) },
        node.options,
      );
      return followSequence(node, { name: 'upgrade', actorId });
    });
  } catch (reason) {
    return outcomeForUpgradeError(reason, node.name, image);
  }
}

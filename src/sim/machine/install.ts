/** Installs Talos: chooses the disk and image, and writes the disk's new content. */
import type { BootImage } from '../definition.ts';
import { hasApiDuringInstall, hasUnattendedInstall, installerSupportsHost, parseTalosVersion } from '../versions.ts';
import { seededUuid } from '../seeded.ts';
import type { DesiredInstall } from './config.ts';
import { allocate, BLANK, type DiskContent } from './disk-content.ts';
import { chooseDisk, presentDisks } from './disk-selector.ts';
import type { Run, SequenceOptions } from './state.ts';
import { setStage } from './status.ts';
import { systemLayout } from './system-layout.ts';
import {
  emit,
  hasJob,
  logLine,
  machineOf,
  runOf,
  startJob,
  updateMachine,
  updateRun,
  type Turn,
  type World,
} from './turn.ts';
import { storedConfigError } from './validate.ts';
import { settleVolumes } from './volumes.ts';
import { asNextEntry } from './boot-loader.ts';
import { failsInGrubInstall, grubEntry, hasGrub, hasSystemdBoot, slotOf, type InstallerCaller } from './grub.ts';
import { withoutContentLinks } from './disk-links.ts';

/** Starts the install sequence. Returns false if there is nothing to install, so that the boot continues. */
export function startInstall(turn: Turn): boolean {
  const desired = runOf(turn).config?.facts.install;
  emit(turn, { kind: 'sequence', sequence: 'install', action: 'start' });
  if (desired === undefined || machineOf(turn).definition.platform === 'container' || isUnattended(turn, desired)) {
    emit(turn, { kind: 'sequence', sequence: 'install', action: 'stop' });
    return false;
  }

  beginInstallPhase(turn, {});
  const choice = chooseDisk(machineOf(turn), desired);
  if (choice.kind === 'missing') failInstall(turn, choice.reason);
  else runInstaller(turn, desired, choice.disk.name);

  return true;
}

function beginInstallPhase(turn: Turn, options: SequenceOptions): void {
  emit(turn, { kind: 'phase', phase: 'env', action: 'start' });
  emit(turn, { kind: 'phase', phase: 'env', action: 'stop' });
  emit(turn, { kind: 'phase', phase: 'install', action: 'start' });
  emit(turn, { kind: 'task', task: 'install', action: 'start' });
  updateRun(turn, { sequence: { name: 'install', options } });
  setStage(turn, 'installing');
}

/** The META key that holds the installer image of a staged upgrade. */
export const STAGED_KEY = '0x07';

/**
 * On an installed machine, the install sequence pulls the installer again and performs a staged upgrade. Returns false if there is nothing to
 * do. The request is consumed even if the sequence is skipped, as with an UnattendedInstallConfig.
 */
export function startStagedUpgrade(turn: Turn): boolean {
  const { [STAGED_KEY]: reference, ...meta } = machineOf(turn).meta;
  const desired = runOf(turn).config?.facts.install;
  emit(turn, { kind: 'sequence', sequence: 'install', action: 'start' });
  if (reference !== undefined) updateMachine(turn, { meta });
  if (reference === undefined || (desired !== undefined && isUnattended(turn, desired))) {
    emit(turn, { kind: 'sequence', sequence: 'install', action: 'stop' });
    return false;
  }

  const image = pulledImage(turn, reference);
  beginInstallPhase(turn, { upgrade: { image, reference, stage: true } });
  logLine(turn, `performing staged upgrade via "${reference}"`);
  const { imagePull, upgrade } = turn.latencies;
  const error = missingImageError(turn, { image: reference }) ?? whyUpgradeFails(turn, image);
  startJob(turn, error === undefined ? 'install' : 'install-failed', imagePull + upgrade);

  return true;
}

/** The installer's error message if it cannot upgrade this machine. */
export function whyUpgradeFails(turn: Turn, image: BootImage): string | undefined {
  const { version } = runOf(turn);
  return installerSupportsHost(parseTalosVersion(image.talos), version)
    ? machineOf(turn).installError
    : `pre-flight checks failed: host version ${version.text} cannot be upgraded to Talos ${image.talos}`;
}

/**
 * Writes the new boot entry over the non-default one, and makes the old default the fallback. Two upgrades without a reboot therefore
 * overwrite the running version. machined sees the installer's marker in META only after the next boot.
 */
export function writeBootEntry(turn: Turn, image: BootImage, caller: InstallerCaller = 'sequence'): void {
  const { installation } = machineOf(turn);
  if (installation === undefined) return;
  const current = entryFor(turn, image, caller);
  const previous = installation.current;
  const fallback = hasGrub(machineOf(turn)) && { fallback: slotOf(previous) };
  updateMachine(turn, { installation: { ...installation, current, previous, isUnbooted: true, ...fallback } });
}

/**
 * What an upgrade leaves whose installer has failed after its pre-flight checks. systemd-boot's has deleted the other image. GRUB's has begun to
 * overwrite it, or has finished that and changed the default, but has noted no fallback in META.
 */
export function leaveFailedUpgrade(turn: Turn, image: BootImage, caller: InstallerCaller): void {
  const machine = machineOf(turn);
  const { installation, installError } = machine;
  if (installation === undefined || installError === undefined) return;

  const { previous: _, ...rest } = installation;
  const entry = entryFor(turn, image, caller);
  const slots = failsInGrubInstall(installError)
    ? { current: entry, previous: installation.current }
    : { previous: { ...entry, isBroken: true as const } };
  updateMachine(turn, { installation: { ...rest, ...(hasGrub(machine) && slots) } });
}

/** The image as the boot loader gets it. */
export function entryFor(turn: Turn, image: BootImage, caller: InstallerCaller): BootImage {
  const machine = machineOf(turn);
  if (hasGrub(machine)) return grubEntry(image, machine, caller);
  const { installation } = machine;
  return installation !== undefined && hasSystemdBoot(machine) ? asNextEntry(image, installation) : image;
}

/** Since Talos 1.14 a controller installs in parallel with the boot. It starts once a disk matches, and retries after a failure. */
export function reconcileInstall(turn: Turn): void {
  const desired = runOf(turn).config?.facts.install;
  if (desired === undefined || machineOf(turn).installation !== undefined || !isUnattended(turn, desired)) return;
  if (hasJob(turn, 'install') || hasJob(turn, 'install-failed') || hasJob(turn, 'install-again')) return;
  const choice = chooseDisk(machineOf(turn), desired);
  if (choice.kind === 'found') runInstaller(turn, desired, choice.disk.name);
}

function isUnattended(turn: Turn, desired: DesiredInstall): boolean {
  return desired.isUnattended && hasUnattendedInstall(runOf(turn).version);
}

function runInstaller(turn: Turn, desired: DesiredInstall, disk: string): void {
  const run = runOf(turn);
  const image = desired.image === undefined ? run.image : pulledImage(turn, desired.image);
  const sequence = run.sequence ?? { name: 'boot', options: {} };
  updateRun(turn, {
    sequence: { ...sequence, options: { ...sequence.options, install: { disk, image, wipe: desired.wipe } } },
    pull: { image: desired.image ?? 'installer', since: turn.now },
  });
  const { installerPull, install } = turn.latencies;

  if (missingImageError(turn, desired) !== undefined) startJob(turn, 'install-failed', MISSING_IMAGE_RETRY_MS);
  else if (machineOf(turn).installError === undefined && installerAccepts(run, image))
    startJob(turn, 'install', installerPull + install);
  else startJob(turn, 'install-failed', installerPull);
}

/** The installer validates the active config by the rules of its own version (`runInstallCmd`). */
function installerAccepts({ config, version }: Run, image: BootImage): boolean {
  const installer = parseTalosVersion(image.talos);
  return installer.minor <= version.minor || storedConfigError(config?.text ?? '', installer) === undefined;
}

/**
 * How long Talos retries pulling a missing image: six attempts, with 0, 5, 15, 35 and 75 s between them (internal/pkg/containers/image,
 * go-retry).
 */
const MISSING_IMAGE_RETRY_MS = 130_000;

/** containerd's error text if the image is missing (recordings 07: ImagePull of an image that does not exist). */
function missingImageError(turn: Turn, { image }: Pick<DesiredInstall, 'image'>): string | undefined {
  const pulled = image === undefined ? undefined : turn.pull?.(image);
  return pulled?.kind === 'missing' ? pullError(image ?? '', pulled.why) : undefined;
}

export function pullError(reference: string, why: string): string {
  return `failed to pull image "${reference}": failed to resolve reference "${reference}": ${why}`;
}

/** Handles a failure of the installer or of its image pull. */
export function installerFailed(turn: Turn): void {
  const desired = runOf(turn).config?.facts.install;
  if (desired !== undefined && isUnattended(turn, desired)) startJob(turn, 'install-again', CONTROLLER_RESTART_MS);
  else {
    const { reference: staged, image } = runOf(turn).sequence?.options.upgrade ?? {};
    const noImage = missingImageError(turn, staged === undefined ? (desired ?? {}) : { image: staged });
    if (image !== undefined && noImage === undefined && whyUpgradeFails(turn, image) === machineOf(turn).installError)
      leaveFailedUpgrade(turn, image, 'sequence');
    failInstall(turn, noImage ?? machineOf(turn).installError ?? 'task "upgrade" failed: exit code 1');
  }
}

/** The restart delay of a failed controller. Real Talos uses a growing backoff. */
const CONTROLLER_RESTART_MS = 30_000;
/** How long the API stays up after a sequence fails (observed on Talos 1.13.9). */
const API_AFTER_FAILURE_MS = 4_000;

/** Fails the install: machined stops its services, waits and reboots. Nothing was written to disk, so the machine returns to maintenance mode. */
function failInstall(turn: Turn, reason: string): void {
  const message = `sequence failed: error running phase 2 in install sequence: task 1/1: failed, ${reason}`;
  emit(turn, { kind: 'sequence', sequence: 'install', action: 'noop', error: { code: 'fatal', message } });
  if (hasApiDuringInstall(runOf(turn).version)) startJob(turn, 'api-gone', API_AFTER_FAILURE_MS);
  startJob(turn, 'panic-reboot', API_AFTER_FAILURE_MS + turn.latencies.panicReboot);
}

/** Completes the install and makes the disk bootable. The config and all declared volumes are written before the reboot. */
export function finishInstall(turn: Turn): void {
  const run = runOf(turn);
  const { install, upgrade } = run.sequence?.options ?? {};

  if (upgrade !== undefined) {
    writeBootEntry(turn, upgrade.image);
    logLine(turn, 'staged upgrade successful');
  } else if (install === undefined) return;
  else writeSystemDisk(turn, install);

  if (run.sequence?.name === 'install') {
    emit(turn, { kind: 'task', task: 'install', action: 'stop' });
    emit(turn, { kind: 'phase', phase: 'install', action: 'stop' });
    emit(turn, { kind: 'sequence', sequence: 'install', action: 'stop' });
  }

  setStage(turn, 'rebooting');
  startJob(turn, 'api-gone', turn.latencies.apiGone);
  startJob(turn, 'kexec', turn.latencies.apiGone + turn.latencies.kexec);
}

function writeSystemDisk(turn: Turn, { disk, image }: { readonly disk: string; readonly image: BootImage }): void {
  const { stored: config } = runOf(turn);
  updateMachine(turn, {
    definition: withoutContentLinks(machineOf(turn).definition, disk),
    installation: {
      disk,
      current: entryFor(turn, image, 'sequence'),
      images: [],
      config,
    },
    contents: { ...machineOf(turn).contents, [disk]: freshSystemDisk(turn, disk, image) },
  });
  settleVolumes(turn);
}

/** The installer always writes a new partition table, regardless of the old content and of `wipe` in the config. */
export function freshSystemDisk(turn: Turn, disk: string, image: BootImage): DiskContent {
  const definition = presentDisks(machineOf(turn)).find(({ name }) => name === disk);
  const encryptsState = runOf(turn).config?.facts.volumes.some(({ id, isEncrypted }) => id === 'STATE' && isEncrypted);
  let content: DiskContent = BLANK;

  for (const layoutEntry of systemLayout(image.talos)) {
    const uuid = seededUuid(turn.world.seed, `${turn.name}/${disk}/${layoutEntry.label}/${machineOf(turn).boots}`);
    const format = layoutEntry.label === 'STATE' && encryptsState === true ? 'luks' : layoutEntry.content;
    content = allocate(definition?.sizeBytes ?? 0, content, { ...layoutEntry, content: format, uuid }) ?? content;
  }

  return content;
}

/** The content of an image that can be pulled. */
function pulledImage(turn: Turn, reference: string): BootImage {
  const pulled = turn.pull?.(reference);
  const content = pulled?.kind === 'there' ? pulled.content : undefined;
  const { images } = turn.world;
  return imageOf(reference, runOf(turn).image, content === undefined ? images : { ...images, [reference]: content });
}

/**
 * Resolves an installer reference to its content, which `images` holds by schematic or name. Image Factory references contain the schematic
 * (`factory.talos.dev/metal-installer/<id>:<tag>`). If the tag is not a version, the running version is assumed.
 */
export function imageOf(reference: string, running: BootImage, images: World['images']): BootImage {
  const match = /^(?<name>[^@]+?)(?::(?<tag>[^/:@]+))?(?:@.*)?$/.exec(reference);
  const name = match?.groups?.['name'] ?? reference;
  const tag = match?.groups?.['tag'] ?? '';
  const schematic = /\/(?:[a-z0-9]+-)?installer(?:-secureboot)?\/([0-9a-f]{64})$/.exec(name)?.[1];
  const talos = /^v\d+\.\d+/.test(tag) ? tag : running.talos;
  const content = images[reference] ?? images[schematic ?? name] ?? {};
  const isPublished = schematic !== undefined || name === 'ghcr.io/siderolabs/installer';
  const signature = isPublished && { isSigned: name.includes('installer-secureboot/') };

  return { talos, ...signature, ...content, schematic };
}

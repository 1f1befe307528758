/** The installer as LifecycleService runs it: in the background, without a sequence or a reboot. */
import { hasInstallerExitCodes, logsLifecycleAsFields } from '../versions.ts';
import { failsInGrubInstall, hasGrub } from './grub.ts';
import { entryFor, freshSystemDisk, imageOf, leaveFailedUpgrade, whyUpgradeFails, writeBootEntry } from './install.ts';
import type { InstallerRequest, Machine } from './state.ts';
import { logLine, machineOf, runOf, startJob, updateMachine, updateRun, type Turn } from './turn.ts';

/** Starts the installer. If it is going to fail, returns its error. */
export function startInstaller(turn: Turn, order: InstallerRequest): string | undefined {
  const { installation } = machineOf(turn);
  const { reference } = order;
  const error = installation && whyUpgradeFails(turn, imageOf(reference, runOf(turn).image, turn.world.images));
  updateRun(turn, { installer: { ...order, ...(error !== undefined && { error }) } });
  logStart(turn, reference);
  startJob(turn, 'installer', turn.latencies.upgrade);

  return error;
}

/** Talos logs the start of an upgrade before it creates the installer's container. If creation fails, the RPC's log line is the only trace. */
export function logUnstartedInstaller(turn: Turn, reference: string, error: string): void {
  logStart(turn, reference);
  logLine(
    turn,
    `machined Internal [/machine.LifecycleService/Upgrade] 1ms stream rpc error: code = Internal desc = ${error}`,
  );
}

export function finishInstaller(turn: Turn): void {
  const { installer, ...run } = runOf(turn);
  if (installer === undefined) return;

  updateMachine(turn, { run });
  const current = imageOf(installer.reference, run.image, turn.world.images);
  const { installation, contents } = machineOf(turn);

  if (
    installation !== undefined &&
    hasGrub(machineOf(turn)) &&
    (installer.error === undefined || failsInGrubInstall(installer.error))
  )
    log(turn, ['upgrade progress', 'upgrade progress'], { message: 'writing /boot/grub/grub.cfg to disk' });

  if (installer.error !== undefined) {
    log(turn, ['upgrade failed', 'upgrade failed'], { exit_code: installerExitCode(machineOf(turn), installer.error) });
    if (installer.error === machineOf(turn).installError) leaveFailedUpgrade(turn, current, 'lifecycle');
    return;
  }

  if (installation !== undefined) {
    writeBootEntry(turn, current, 'lifecycle');
    log(turn, ['upgrade completed successfully', 'upgrade completed'], { exit_code: 0 });
    return;
  }

  const { disk } = installer;
  if (disk === undefined) return;

  const config = run.stored === undefined ? {} : { config: run.stored };
  updateMachine(turn, {
    installation: { disk, current: entryFor(turn, current, 'lifecycle'), images: [], ...config },
    contents: { ...contents, [disk]: freshSystemDisk(turn, disk, current) },
  });
}

/** Since Talos 1.14 a failed copy exits with code 7. The code for a failed pre-flight check is assumed. */
export function installerExitCode({ run, installError }: Machine, error: string | undefined): number {
  if (error === undefined) return 0;
  return error === installError && run !== undefined && hasInstallerExitCodes(run.version) ? 7 : 1;
}

function logStart(turn: Turn, reference: string): void {
  const disk = machineOf(turn).installation?.disk;
  if (disk !== undefined)
    log(turn, ['starting upgrade', 'starting upgrade'], { installer_image: reference, disk: `/dev/${disk}` });
}

function log(turn: Turn, [older, newer]: readonly [string, string], fields: Record<string, string | number>): void {
  const entries = Object.entries(fields);
  logLine(
    turn,
    logsLifecycleAsFields(runOf(turn).version)
      ? `INFO ${newer} {"component": "machined", ${entries.map(([key, value]) => `"${key}": ${JSON.stringify(value)}`).join(', ')}}`
      : `${older}: ${entries.map(([key, value]) => `${key}=${value}`).join(', ')}`,
  );
}

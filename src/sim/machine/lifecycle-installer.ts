/** The installer as LifecycleService runs it: in the background, without a sequence or a reboot. */
import { hasInstallerExitCodes, logsLifecycleAsFields, logsLifecycleResultLast } from '../versions.ts';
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
  if (logsLifecycleResultLast(runOf(turn).version)) log(turn, `${VIA_SERVICE} failed`, { error });
  logLine(
    turn,
    `machined Internal [/machine.LifecycleService/Upgrade] 1ms stream rpc error: code = Internal desc = ${error}`,
  );
}

/** The caller has disconnected. The installer continues, and its output goes nowhere. */
export function abandonInstaller(turn: Turn): void {
  const { installer } = runOf(turn);
  if (installer !== undefined) updateRun(turn, { installer: { ...installer, isAbandoned: true } });
}

export function finishInstaller(turn: Turn): void {
  const { installer, ...run } = runOf(turn);
  if (installer === undefined) return;

  updateMachine(turn, { run });
  const current = imageOf(installer.reference, run.image, turn.world.images);
  const { installation, contents } = machineOf(turn);

  const isSilent = installer.isAbandoned === true && logsLifecycleResultLast(run.version);
  if (
    installation !== undefined &&
    !isSilent &&
    hasGrub(machineOf(turn)) &&
    (installer.error === undefined || failsInGrubInstall(installer.error))
  )
    log(turn, 'upgrade progress', { message: 'writing /boot/grub/grub.cfg to disk' });

  if (installer.error !== undefined) {
    logResult(turn, installer);
    if (installer.error === machineOf(turn).installError) leaveFailedUpgrade(turn, current, 'lifecycle');
    return;
  }

  if (installation !== undefined) {
    writeBootEntry(turn, current, 'lifecycle');
    logResult(turn, installer);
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

const VIA_SERVICE = 'upgrade via LifecycleService';
const CALLER_GONE = 'upgrade failed: failed to send exit code: rpc error: code = Canceled desc = context canceled';

function logStart(turn: Turn, reference: string): void {
  const disk = machineOf(turn).installation?.disk;
  if (disk === undefined) return;

  const message = logsLifecycleResultLast(runOf(turn).version) ? `${VIA_SERVICE} started` : 'starting upgrade';
  log(turn, message, { installer_image: reference, disk: `/dev/${disk}` });
}

function logResult(turn: Turn, { error, isAbandoned }: InstallerRequest): void {
  const { version } = runOf(turn);
  const exit = { exit_code: installerExitCode(machineOf(turn), error) };

  if (!logsLifecycleResultLast(version)) {
    const success = logsLifecycleAsFields(version) ? 'upgrade completed' : 'upgrade completed successfully';
    log(turn, error === undefined ? success : 'upgrade failed', exit);
  } else if (isAbandoned === true) log(turn, `${VIA_SERVICE} failed`, { error: CALLER_GONE });
  else if (error === undefined) log(turn, `${VIA_SERVICE} succeeded`, { service: 'lifecycle' });
  else log(turn, `${VIA_SERVICE} failed`, exit);
}

function log(turn: Turn, message: string, fields: Record<string, string | number>): void {
  const entries = Object.entries(fields);
  logLine(
    turn,
    logsLifecycleAsFields(runOf(turn).version)
      ? `INFO ${message} {"component": "machined", ${entries.map(([key, value]) => `"${key}": ${JSON.stringify(value)}`).join(', ')}}`
      : `${message}: ${entries.map(([key, value]) => `${key}=${value}`).join(', ')}`,
  );
}

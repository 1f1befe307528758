/**
 * Config acquisition at boot. Sources are tried in order until one is complete: the disk, `talos.config.early`, `talos.config`,
 * `talos.config.inline`, and finally maintenance mode (siderolabs/talos controllers/config/acquire.go).
 */
import { messageOf } from '../../base/errors.ts';
import { maintenanceStartMs } from '../versions.ts';
import { activateConfig, bumpRevision, storeConfig } from './boot.ts';
import { inlineConfigOf } from './inline-config.ts';
import { emit, machineOf, runOf, startJob, updateRun, type Turn } from './turn.ts';
import type { ConfigValidator } from './validate.ts';

/** Called once the kernel is running. */
export function acquireConfig(turn: Turn): void {
  const { installation } = machineOf(turn);
  const stored = installation?.config;

  if (stored !== undefined && turn.read(stored).isComplete) startJob(turn, 'load-config', turn.latencies.loadConfig);
  else if (stored === undefined && commandLineOf(turn).length > 0) startJob(turn, 'command-line', turn.latencies.dhcp);
  else {
    // An incomplete config on the disk applies in maintenance mode.
    if (stored !== undefined) loadConfigText(turn, stored);
    waitForMaintenance(turn);
  }
}

/** Looks for a config in the kernel arguments. Called if STATE is empty. */
export function loadConfigFromCommandLine(turn: Turn): void {
  if (loadInlineConfig(turn, 'talos.config.early')) return;
  if (configDownloadUrl(turn) === undefined) loadInlineConfigOrWait(turn);
  else updateRun(turn, { isFetchingConfig: true });
}

/** The URL in `talos.config`. Only the metal platform downloads it. */
function configDownloadUrl(turn: Turn): string | undefined {
  const value = argumentOf(commandLineOf(turn), 'talos.config');
  return machineOf(turn).definition.platform !== 'metal' || value === 'none' || value === 'metal-iso'
    ? undefined
    : value;
}

/** Handles the response from `talos.config`. Returns the reason if Talos rejects it, after which Talos starts over. */
export function loadDownloadedConfig(turn: Turn, text: string, validator: ConfigValidator): string | undefined {
  if (text === '') return 'config not found';

  const verdict = validator(text, { version: runOf(turn).version, mode: 'metal' });
  if (verdict.kind !== 'valid') {
    emit(turn, { kind: 'config-error', error: verdict.message, phase: 'load' });
    return verdict.message;
  }

  updateRun(turn, { isFetchingConfig: false });
  if (!loadConfigText(turn, text)) loadInlineConfigOrWait(turn);
  return undefined;
}

/** The kernel arguments that a boot server added. A schematic's arguments are ignored, because they may name servers that are not simulated. */
export function commandLineOf(turn: Turn): readonly string[] {
  const { source, commandLine } = runOf(turn);
  return source === 'media' ? (commandLine ?? machineOf(turn).definition.commandLine ?? []) : [];
}

export function argumentOf(commandLine: readonly string[], key: string): string | undefined {
  return argumentsOf(commandLine, key)[0];
}

export function argumentsOf(commandLine: readonly string[], key: string): readonly string[] {
  return commandLine.flatMap((argument) => (argument.startsWith(`${key}=`) ? [argument.slice(key.length + 1)] : []));
}

function loadInlineConfigOrWait(turn: Turn): void {
  if (!loadInlineConfig(turn, 'talos.config.inline')) waitForMaintenance(turn);
}

function waitForMaintenance(turn: Turn): void {
  startJob(turn, 'maintenance', maintenanceStartMs(runOf(turn).version) + turn.latencies.dhcp);
}

function loadInlineConfig(turn: Turn, key: string): boolean {
  try {
    const text = inlineConfigOf(commandLineOf(turn), key);
    return text !== undefined && loadConfigText(turn, text);
  } catch (reason) {
    // Talos retries forever, and only this event reveals the error.
    emit(turn, { kind: 'config-error', error: `${key}: ${messageOf(reason)}`, phase: 'load' });
    return true;
  }
}

/** Loads a config and returns whether it is complete. An incomplete one applies until the next source replaces it. */
function loadConfigText(turn: Turn, text: string): boolean {
  const facts = turn.read(text);
  if (!facts.isComplete) {
    updateRun(turn, { config: { text, facts } });
    bumpRevision(turn, 'active');
    return false;
  }

  storeConfig(turn, text);
  activateConfig(turn, text);
  return true;
}

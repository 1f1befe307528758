/**
 * Parses machined's log for changes to the system disk's boot entries. No resource shows that an upgrade is written but not yet booted
 * (siderolabs/talos v1alpha1_sequencer_tasks.go, internal/app/lifecycle, revert.go).
 */

export type InstallerEvent =
  | { readonly kind: 'writing'; readonly installer: string }
  | { readonly kind: 'written' }
  /** The installer has made its image GRUB's default, and has yet to run `grub-install`. */
  | { readonly kind: 'default' }
  | { readonly kind: 'failed' }
  /** The installer has ended after its caller disconnected. From Talos 1.14.6 on, the log then shows neither its output nor its exit code. */
  | { readonly kind: 'ended' }
  /** The installer of the last `writing` event never ran, for example because the caller disconnected. */
  | { readonly kind: 'not-started' }
  /** The next kernel is loaded from disk, bypassing the firmware and any boot server. */
  | { readonly kind: 'kexec' }
  | { readonly kind: 'reverted' };

const WRITING = [
  /performing (?:staged )?upgrade via "(?<installer>[^"]+)"/,
  /starting upgrade: installer_image=(?<installer>[^,\s]+)/,
  // The first message is that of 1.14.0 to 1.14.5.
  /(?:starting upgrade|upgrade via LifecycleService started)\s+\{.*"installer_image": ?"(?<installer>[^"]+)"/,
];
const WRITTEN =
  /upgrade (?:completed )?successful|upgrade completed\s+\{.*"exit_code": ?0\b|upgrade via LifecycleService succeeded/;
const FAILED = /upgrade (?:via LifecycleService )?failed\b.*exit_code/;
const ENDED = /upgrade via LifecycleService failed.*failed to send exit code/;
const NOT_STARTED =
  /desc = upgrade failed: (?:failed to create (?:lease|installer cgroup|container|task)|installer image .* not found)/;

export function parseInstallerEvent(line: string): InstallerEvent | undefined {
  for (const pattern of WRITING) {
    const installer = pattern.exec(line)?.groups?.['installer'];
    if (installer !== undefined) return { kind: 'writing', installer };
  }

  if (WRITTEN.test(line)) return { kind: 'written' };
  if (NOT_STARTED.test(line)) return { kind: 'not-started' };
  if (/grub\.cfg to disk/.test(line) && line.includes('upgrade progress')) return { kind: 'default' };
  if (FAILED.test(line)) return { kind: 'failed' };
  if (ENDED.test(line)) return { kind: 'ended' };
  if (line.includes('prepared kexec environment')) return { kind: 'kexec' };

  return /rollback via API received|reverting failed upgrade, switching to/.test(line)
    ? { kind: 'reverted' }
    : undefined;
}

export interface LoggedUpgrade {
  readonly installer: string;
  /** The log proves that its image became the default. */
  readonly isDefault: boolean;
  /** An odd number of rollbacks has followed. */
  readonly isSwitchedBack: boolean;
}

/** The last upgrade in a log that spans several boots. Such a log lacks the lines of MachineService's installer, which runs without `/var`. */
export function lastUpgradeIn(lines: Iterable<string>): LoggedUpgrade | undefined {
  let last: LoggedUpgrade | undefined;
  let hasWrittenMenu = false;

  for (const line of lines) {
    const event = parseInstallerEvent(line);
    const installer = event?.kind === 'writing' ? event.installer : /\bvalidating "([^"]+)"\s*$/.exec(line)?.[1];

    if (installer !== undefined)
      [last, hasWrittenMenu] = [{ installer, isDefault: false, isSwitchedBack: false }, false];
    else if (event?.kind === 'default') hasWrittenMenu = true;
    else if (event?.kind === 'reverted') last &&= { ...last, isSwitchedBack: !last.isSwitchedBack };
    // After `written` alone, Talos may have reverted the upgrade while it could not store its log.
    else if (line.includes('removing fallback entry') || (event?.kind === 'failed' && hasWrittenMenu))
      last &&= { ...last, isDefault: true };
  }

  return last;
}

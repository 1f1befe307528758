/**
 * Parses machined's log for changes to the system disk's boot entries. No resource shows that an upgrade is written but not yet booted
 * (siderolabs/talos v1alpha1_sequencer_tasks.go, internal/app/lifecycle, revert.go).
 */

export type InstallerEvent =
  | { readonly kind: 'writing'; readonly installer: string }
  | { readonly kind: 'written' }
  /** The installer of the last `writing` event never ran, for example because the caller disconnected. */
  | { readonly kind: 'not-started' }
  /** The next kernel is loaded from disk, bypassing the firmware and any boot server. */
  | { readonly kind: 'kexec' }
  | { readonly kind: 'reverted' };

const WRITING = [
  /performing (?:staged )?upgrade via "(?<installer>[^"]+)"/,
  /starting upgrade: installer_image=(?<installer>[^,\s]+)/,
  // From 1.14 on.
  /starting upgrade\s+\{.*"installer_image": ?"(?<installer>[^"]+)"/,
];
const WRITTEN = /upgrade (?:completed )?successful|upgrade completed\s+\{.*"exit_code": ?0\b/;
const NOT_STARTED = /desc = upgrade failed: (?:failed to create (?:lease|container|task)|installer image .* not found)/;

export function parseInstallerEvent(line: string): InstallerEvent | undefined {
  for (const pattern of WRITING) {
    const installer = pattern.exec(line)?.groups?.['installer'];
    if (installer !== undefined) return { kind: 'writing', installer };
  }
  if (WRITTEN.test(line)) return { kind: 'written' };
  if (NOT_STARTED.test(line)) return { kind: 'not-started' };
  if (line.includes('prepared kexec environment')) return { kind: 'kexec' };
  return /rollback via API received|reverting failed upgrade, switching to/.test(line)
    ? { kind: 'reverted' }
    : undefined;
}

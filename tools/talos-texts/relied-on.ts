/**
 * What Ichor's steps and guards rely on in Talos, although Talos does not promise it: log lines, error texts and the names of services. The
 * doctor's texts are in its rules, and the resource types are found in the source.
 */

export type Program = 'machined' | 'installer';

export interface ReliedOnText {
  /** `…` stands for whatever lies between two pieces, in the message or in Ichor's pattern. */
  readonly text: string;
  /** The program that prints it, if that is not machined. */
  readonly program?: Program;
  /** The first release that has it, and the first that lacks it. */
  readonly since?: string;
  readonly until?: string;
}

/** By the file in `src/` that matches them. */
export const TEXTS: Readonly<Record<string, readonly ReliedOnText[]>> = {
  // An upgrade that is written but not booted, and which boot entry is the default.
  'talos/installer-log.ts': [
    { text: 'performing upgrade via' },
    { text: 'performing staged upgrade via', until: '1.14.0' },
    { text: 'upgrade successful' },
    { text: 'starting upgrade', since: '1.13.0', until: '1.14.6' },
    { text: 'upgrade completed', since: '1.13.0', until: '1.14.6' },
    { text: 'upgrade via LifecycleService started', since: '1.14.6' },
    { text: 'via LifecycleService succeeded', since: '1.14.6' },
    { text: 'via LifecycleService failed', since: '1.14.6' },
    { text: 'failed to send exit code', since: '1.14.6' },
    { text: 'installer_image', since: '1.13.0' },
    { text: 'exit_code', since: '1.13.0' },
    { text: 'upgrade failed', since: '1.13.0' },
    { text: 'upgrade progress', since: '1.13.0' },
    { text: 'failed to create \u2026 lease', since: '1.13.0' },
    { text: 'installer image \u2026 not found', since: '1.13.0' },
    { text: 'prepared kexec environment' },
    { text: 'rollback via API received' },
    { text: 'reverting failed upgrade, switching to' },
    { text: 'removing fallback entry' },
    { text: 'validating' },
    { text: 'to disk', program: 'installer' },
  ],
  // What a failed installer has left on the disk.
  'lifecycle/talos-upgrade/run-installer.ts': [
    { text: 'pre-flight checks failed', program: 'installer' },
    { text: 'failed to install grub', program: 'installer' },
  ],
  // Why the legacy upgrade call was refused.
  'lifecycle/talos-upgrade/upgrade-errors.ts': [
    { text: 'etcd member count' },
    { text: 'validating etcd' },
    { text: 'upgrade \u2026 mutex' },
  ],
  // A rollback without an earlier image.
  'lifecycle/power/steps/boot-again.ts': [{ text: 'label does not exist' }, { text: 'previous UKI not found' }],
  // The guard against a second bootstrap. Later versions have a resource for it.
  'lifecycle/bring-up/steps/bootstrap-etcd.ts': [{ text: 'Bootstrap requested', until: '1.15.0' }],
  // A recovery that has failed, after which Bootstrap must be called again.
  'observe/facts/etcd-membership.ts': [{ text: 'failed to recover etcd from the snapshot', since: '1.15.0' }],
  // The same in earlier versions.
  'lifecycle/restore/steps/recover-etcd.ts': [
    { text: 'error \u2026 verifying \u2026 snapshot', until: '1.15.0' },
    { text: 'error \u2026 recovering from the \u2026 snapshot', until: '1.15.0' },
  ],
  // A boot image that is too old for a config document.
  'lifecycle/bring-up/steps/apply-config.ts': [{ text: 'not registered' }],
  // An objection to a config that the wipe removes.
  'lifecycle/rebuild/validate-before-wipe.ts': [{ text: 'a dedicated partition is not supported', since: '1.14.0' }],
  // Volume errors that no wait resolves.
  'lifecycle/volumes/steps/volume-ready.ts': [
    { text: 'no disks matched selector' },
    { text: 'multiple disks matched' },
    { text: 'not enough space' },
    { text: 'wrong format' },
    { text: 'type mismatch' },
    { text: 'no encryption config' },
  ],
  // A disk that a volume does not take because it has data.
  'lifecycle/volumes/used-disk.ts': [{ text: 'no disks matched for volume' }],
  // A volume that is encrypted on its disk.
  'observe/facts/volumes.ts': [{ text: 'volume is encrypted' }, { text: 'encrypted volume' }],
  // A volume with a TPM key that keeps containerd from starting, or that was added after the lock.
  'catalog/tpm-lock.ts': [{ text: 'TPM to be locked', since: '1.14.9' }, { text: 'a reboot might be required' }],
  // Which image store an upgrade can use.
  'talos-api/resources/security.ts': [{ text: 'enabled, enforcing' }],
  // A pull that Talos has already retried.
  'lifecycle/core/step/pull-image.ts': [{ text: 'error(s) occurred' }],
  // The progress of a pull.
  'observe/facts/install.ts': [{ text: 'pulling image' }],
  // Services that crash, wait or cannot pull their image. A run reverts or stops for these.
  'observe/symptoms/services.ts': [
    { text: 'going to restart' },
    { text: 'Waiting for' },
    { text: 'retrying error' },
    { text: 'failed to pull image' },
    { text: 'Failed to remove cgroup' },
    { text: 'sandbox namespace not available yet', since: '1.14.0' },
  ],
  // Why a boot does not finish.
  'observe/symptoms/machine.ts': [
    { text: 'no such attribute(s)' },
    { text: 'time query error' },
    { text: 'NodeApplyController' },
  ],
  // Errors that share a gRPC status, although only some are worth a retry.
  'talos-api/errors.ts': [
    { text: 'is not supported' },
    { text: 'already in progress' },
    { text: 'bootstrap is not available yet' },
    { text: 'time is not in sync yet' },
    { text: 'not ready for recovery yet' },
    { text: 'not defined' },
    { text: 'was not registered' },
    { text: 'operation via API' },
    { text: 'failed to parse config', until: '1.13.0' },
    { text: 'path must be a regular file' },
    { text: 'unknown keys found during decoding' },
  ],
};

/** The services that Ichor looks up by id, each with the Go type that implements it. An id alone is too short to search for. */
export const SERVICES: Readonly<Record<string, string>> = {
  cri: 'CRI',
  etcd: 'Etcd',
  kubelet: 'Kubelet',
  machined: 'Machined',
  trustd: 'Trustd',
};

/** Texts of the doctor's rules that only some releases print. */
export const DOCTOR_TEXT_RANGES: Readonly<Record<string, Pick<ReliedOnText, 'since' | 'until'>>> = {
  'configuration was already applied and node is rebooting': { until: '1.14.0' },
};

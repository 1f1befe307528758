/**
 * Detects key changes that would lock a volume. Talos first opens the volume with a key from the config, and only then adds the other keys to
 * the LUKS header (siderolabs/talos internal/pkg/encryption Handler.Open). If all keys are new, the volume stays locked after the next boot.
 */
import { fieldsOf, listField } from '../../base/record.ts';
import { shellWord } from '../../base/shell-word.ts';
import { isUuidFitForKey } from '../../catalog/disk-keys.ts';
import { LOCKED_VOLUME } from '../../catalog/locked-volume.ts';
import { volumeIdOf } from '../../images/disks/volume-documents.ts';
import { valueOf, type NodeObservation, type ObservedVolume } from '../../observe/facts/observation.ts';
import { parseConfig } from '../../observe/machine-config/canonical.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { byRule, type RuleId } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { configValues } from '../../talos/config-values.ts';
import { documentsOf } from '../../talos/effective/documents.ts';
import { effectiveHost } from '../../talos/effective/host.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { VOLUME_KEYS, ENCRYPTION_PROVIDER, ENCRYPTION_CIPHER } from '../../talos/settings/rows/storage.ts';
import { reinstallText } from '../../catalog/reinstall.ts';

export interface KeyRisk {
  readonly document: string;
  readonly kind: 'no-keys' | 'all-replaced' | 'not-booted' | 'not-written';
}

/** The documents that must not be sent, because their volumes might stay locked. */
export function keyRisks(observed: NodeObservation, wanted: string): readonly KeyRisk[] {
  const differences = valueOf(observed.facts.config)?.differences ?? [];
  const volumes = valueOf(observed.facts.volumes) ?? [];
  const keys = differences.filter(VOLUME_KEYS.isEntry);
  const losing = new Set(keys.flatMap(({ document, change }) => (change === 'removed' ? document : [])));
  const risks = [...losing].flatMap((document): readonly KeyRisk[] => {
    const all = listField(fieldsOf(fieldsOf(parseConfig(wanted).get(document))['encryption']), 'keys');
    const added = keys.filter((key) => key.document === document && key.change === 'added');
    if (added.length === all.length) return [{ document, kind: 'all-replaced' }];
    // Require a reboot since the last config change, because the node reports neither its keys nor what changed.
    if (valueOf(observed.facts.configTrial)?.changes !== 1) return [{ document, kind: 'not-booted' }];
    return volumeOf(document, volumes)?.lacksKeys === true ? [{ document, kind: 'not-written' }] : [];
  });

  return [...risks, ...lostEncryption(differences, volumes)];
}

/** The documents of encrypted volumes that gain or lose a key. Talos writes the keys when it next opens the volume. */
export function documentsWithChangedKeys({ facts }: NodeObservation): readonly string[] {
  const volumes = valueOf(facts.volumes) ?? [];
  const keys = (valueOf(facts.config)?.differences ?? []).filter(VOLUME_KEYS.isEntry);

  return [...new Set(keys.map(({ document }) => document))].filter(
    (document) => volumeOf(document, volumes)?.isEncrypted === true,
  );
}

function volumeOf(document: string, volumes: readonly ObservedVolume[]): ObservedVolume | undefined {
  return volumes.find(({ id }) => id === volumeIdOf(document));
}

/** Finds system volumes that lose their encryption config and would block the boot. A user volume without its document is merely unmounted. */
function lostEncryption(
  differences: readonly ConfigDifference[],
  volumes: readonly ObservedVolume[],
): readonly KeyRisk[] {
  return volumes
    .filter(({ isEncrypted }) => isEncrypted)
    .map(({ id }) => `VolumeConfig/${id}`)
    .filter((document) =>
      differences.some(
        (one) => one.document === document && one.change === 'removed' && ENCRYPTION_PROVIDER.overlaps(one),
      ),
    )
    .map((document) => ({ document, kind: 'no-keys' }));
}

/** The system volumes that `wanted` encrypts and that exist unencrypted. EPHEMERAL is left out: `apply` can recreate it. */
export function unencryptedSystemVolumes(observed: NodeObservation, wanted: string): readonly string[] {
  if (!wanted.includes('luks2')) return [];

  const plain = (valueOf(observed.facts.volumes) ?? []).filter(
    ({ id, isEncrypted }) => isEncrypted === false && id !== 'EPHEMERAL',
  );

  return effectiveHost(documentsOf(configValues(wanted) ?? []))
    .encrypted.filter(
      ({ kind = 'VolumeConfig', name }) => kind === 'VolumeConfig' && plain.some(({ id }) => id === name),
    )
    .map(({ name }) => name);
}

/** `isAlone` means the only control plane, whose cluster survives only through a backup. */
export function unencryptedFinding(node: NodeSpec, id: string, isAlone: boolean): Finding {
  const reset = `ichor reset ${shellWord(node.name)} STATE EPHEMERAL ${shellWord(id)}`;
  const byReset = isAlone
    ? `\`ichor backup\`, \`${reset} --no-graceful\` and \`ichor restore FILE\``
    : `\`${reset} && ichor apply\``;
  const commands = id === 'STATE' ? reinstallText(node.name, { wholeDisk: false, isAlone }) : byReset;
  const way = isAlone
    ? `Run ${commands}. That keeps the cluster and the user volumes, and erases EPHEMERAL`
    : `${commands} recreates it, and also erases EPHEMERAL`;

  return findingAboutNode(node, {
    ...byRule('volume-not-encrypted'),
    message: `${id} on ${node.name} is not encrypted: Talos encrypts a volume only when it creates it`,
    hint: `${way}. Or remove its \`encryption\` from the file.`,
  });
}

export function lockedFinding(node: NodeSpec, { id, error = '' }: ObservedVolume): Finding {
  const message = `the encrypted volume ${id} on ${node.name} is locked: ${error.replaceAll(/\s+/g, ' ').trim()}`;
  return findingAboutNode(node, { ...byRule('volume-locked'), message, hint: LOCKED_VOLUME.remedy });
}

export function keyFinding(node: NodeSpec, { document, kind }: KeyRisk, isAlone: boolean): Finding {
  const name = shellWord(node.name);
  const error = (rule: RuleId, message: string, hint: string): Finding =>
    findingAboutNode(node, { severity: 'error', rule, message: `${node.name}: ${message}`, hint });

  switch (kind) {
    case 'no-keys':
      return error(
        'encryption-removed',
        `the volume of ${document} is encrypted, and the file has no keys for it: the node would not boot`,
        `Add the volume's \`encryption\` to the cluster file. Only a reinstall removes the encryption: run ${reinstallText(node.name, { wholeDisk: false, isAlone })}.`,
      );
    case 'all-replaced':
      return error(
        'encryption-keys-replaced',
        `${document} replaces all of its encryption keys, so nothing could unlock the volume after the next boot`,
        `Add the new key in another slot beside the old one. Run \`ichor apply\` and \`ichor reboot ${name}\`. Then remove the old key.`,
      );
    case 'not-booted':
      return error(
        'encryption-key-removed',
        `${document} loses a key, and the node has not booted since its config was changed. The other keys may not unlock the volume yet`,
        `Run \`ichor reboot ${name}\`, then \`ichor apply\`.`,
      );
    case 'not-written':
      return error(
        'encryption-key-not-written',
        `${document} loses a key, and Talos could not write all its keys to the volume`,
        `\`ichor talosctl ${name} -- get volumestatus -o yaml\` shows why. Correct that and reboot the node.`,
      );
  }
}

/** Reports a machine whose UUID is too weak for Talos to derive a `nodeID` key. */
export function nodeIdFindings(node: NodeSpec, { facts }: NodeObservation, config: string): readonly Finding[] {
  const identity = valueOf(facts.identity);
  if (identity?.uuid === undefined || isUuidFitForKey(identity.uuid)) return [];

  const { encrypted } = effectiveHost(documentsOf(configValues(config) ?? []));
  const names = encrypted.filter(({ keys }) => keys.includes('nodeID')).map(({ name }) => name);
  if (names.length === 0) return [];

  const message = `${node.name}: Talos refuses to derive a \`nodeID\` key for ${names.join(', ')} from this machine's UUID: it is too easy to guess`;
  const hint = 'Use another kind of key, or give the machine a UUID in its firmware.';
  return [findingAboutNode(node, { severity: 'error', rule: 'disk-key', message, hint })];
}

/** Reports changes to encryption settings that Talos reads only when it formats a volume. */
export function formatFindings(node: NodeSpec, observed: NodeObservation): readonly Finding[] {
  const volumes = valueOf(observed.facts.volumes) ?? [];
  return (valueOf(observed.facts.config)?.differences ?? [])
    .filter(({ change, mayGo }) => change !== 'removed' || mayGo === true)
    .filter((one) => ENCRYPTION_CIPHER.is(one) && volumeOf(one.document, volumes)?.isEncrypted === true)
    .map(({ document, path }) =>
      findingAboutNode(node, {
        ...byRule('encryption-format-stays'),
        message: `${node.name}: ${document} changes ${path}, but the volume keeps the old value until it is recreated`,
      }),
    );
}

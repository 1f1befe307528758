/** Recognises config differences that mean nothing to Talos, because only the spelling differs. */
import { configDifferences, type NamedDocument } from '../../spec/import/differences.ts';
import { isRecord, valueAt } from '../../spec/patch-facts.ts';
import { WHOLE_DISK_MIN_BYTES } from '../../spec/node-volumes.ts';
import { parseSize } from '../../spec/size.ts';
import { configValues } from '../../talos/config-values.ts';
import { certifiedNames } from './certified-names.ts';
import { canonicalConfig, parseConfig } from './canonical.ts';
import type { ConfigDifference, SettingDifference } from './diff.ts';
import { isWithdrawnRoutes } from './tailscale-state.ts';
import { isWithinSetting, keysOfSetting } from '../../talos/settings/setting.ts';
import { USER_VOLUMES, VOLUME_MIN_SIZE, VOLUME_GROWTH } from '../../talos/settings/rows/storage.ts';
import { SECRETS_ENCRYPTION } from '../../talos/settings/rows/keys.ts';
import { CERTIFICATE_NAMES } from '../../talos/settings/rows/control-plane.ts';
import { sameSet } from '../../spec/import/same-values.ts';

/** Drops differences between values that Talos treats as equal, such as another tool's spelling. */
export function withoutSameMeaning(
  differences: readonly SettingDifference[],
  running: string,
  wanted: string,
): readonly SettingDifference[] {
  if (differences.length === 0) return differences;

  const same = configDifferences('', documentsIn(running), documentsIn(wanted)).filter(
    (one) => one.isSameMeaning && !(CERTIFICATE_NAMES.is(one) && hasNewName(one.is ?? '[]', running)),
  );

  return differences
    .filter((difference) => !addsOnlyDefaultSize(difference, running))
    .filter((difference) => !isWithdrawnRoutes(difference, running, wanted))
    .filter((difference) => !hasSameNames(difference, [running, wanted]))
    .filter((difference) => !SECRETS_ENCRYPTION.has(difference) || encryptionIn(running) !== encryptionIn(wanted))
    .filter(
      (difference) =>
        !same.some((other) => other.document === difference.document && isWithinSetting(difference, other)),
    );
}

/** A node that has accepted a volume without any size gives it the whole disk too. Earlier releases sent it so. */
function addsOnlyDefaultSize(difference: ConfigDifference, running: string): boolean {
  const { document, change, to = '' } = difference;
  if (!USER_VOLUMES.has(difference) || change !== 'added') return false;
  const isDefault =
    VOLUME_GROWTH.is(difference) || (VOLUME_MIN_SIZE.is(difference) && parseSize(to) === WHOLE_DISK_MIN_BYTES);
  const sizeAt = (key: string): unknown => valueAt(parseConfig(running).get(document), 'provisioning', key);
  return isDefault && (sizeAt('minSize') ?? sizeAt('maxSize')) === undefined;
}

const ENCRYPTION = 'KubeEtcdEncryptionConfig';

/**
 * The canonical encryption config, without a trailing `identity` provider. That provider only reads unencrypted Secrets, and appears in
 * migrated configs but not in new ones.
 */
function encryptionIn(config: string): string {
  const document = documentsIn(config).find(({ kind }) => kind === ENCRYPTION);
  return canonicalConfig(JSON.stringify(document?.value ?? {}).replaceAll(',{"identity":{}}]', ']'));
}

/** True if a list of certificate names differs only in order or repeats. The lists come from the configs, since a difference may hide them. */
function hasSameNames(difference: SettingDifference, configs: readonly string[]): boolean {
  if (!CERTIFICATE_NAMES.is(difference)) return false;
  const [from, to] = configs.map((config) =>
    valueAt(parseConfig(config).get(difference.document), ...keysOfSetting(difference)),
  );
  return Array.isArray(from) && Array.isArray(to) && sameSet(from, to);
}

/**
 * Ichor writes every name into both certificates, but other tools do not. So a name counts as new only if it is missing from the running config's
 * certificates, endpoint and VIP.
 */
function hasNewName(list: string, running: string): boolean {
  const known = certifiedNames(running);
  const names: unknown = JSON.parse(list);
  return Array.isArray(names) && names.some((name) => !known.has(String(name)));
}

function documentsIn(config: string): readonly NamedDocument[] {
  return (configValues(config) ?? []).filter(isRecord).map((value) => {
    const { kind, name } = value;
    return {
      value,
      kind: typeof kind === 'string' ? kind : undefined,
      name: typeof name === 'string' ? name : undefined,
    };
  });
}

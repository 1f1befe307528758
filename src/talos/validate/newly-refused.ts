/** Predicts which settings of a running config another Talos version would refuse. */
import { isAtLeastMinor } from '../../catalog/version.ts';
import { OLDEST } from '../../catalog/versions.ts';
import { pathText } from '../documents/finding.ts';
import { validateConfig } from './validate.ts';

/**
 * Returns the names of the settings, since their values may be secret. The running Talos has accepted the config, so a setting that
 * Ichor's rules refuse for both versions does not count.
 */
export function newlyRefusedSettings(
  config: string,
  versions: { readonly runs: string; readonly next: string },
): readonly string[] {
  const refused = refusedSettings(config, versions.next);
  const accepted = refused.length === 0 ? [] : refusedSettings(config, versions.runs);

  return refused.filter((name) => !accepted.includes(name));
}

/** Talos loads and validates the config on its disk, and starts no API if that fails (controllers/config/acquire.go, loadConfigFromDisk). */
function refusedSettings(config: string, talos: string): readonly string[] {
  if (!isAtLeastMinor(talos, OLDEST.minor)) return [];

  // At boot, Talos asks for no install section, as in a cloud.
  const { load, errors } = validateConfig(config, { talos, mode: 'cloud' });
  const settings = [...load, ...errors].map(({ document, path }) =>
    document === undefined ? 'its documents together' : `${document.kind} ${pathText(path)}`.trim(),
  );

  return [...new Set(settings)];
}

/** Decides whether a fault's evidence quotes a setting. */
import { type SettingName, keysOfSetting, settingLabel } from '../../talos/settings/setting.ts';

/** As `ichor explain` takes it: `machine.sysctls.net.ipv4.ip_forward`, `KubeletConfig.clusterDNS[0]`. */
export function settingName(setting: SettingName): string {
  return settingLabel(setting, '.');
}

/** True if the text has the setting's last key as a flag, or as a word that is no plain English. */
export function quotesKey(text: string, setting: SettingName): boolean {
  const key = keysOfSetting(setting).at(-1) ?? '';
  const flags = [`-${key}`, `--${key}`];
  return key !== '' && [...(/[A-Z_/-]/.test(key) ? [key] : []), ...flags].some((word) => hasWord(text, word));
}

/** Shorter words appear in any text by chance. */
const MIN_WORD_LENGTH = 4;

/** The part of a value that the text quotes. The value may be a short list or map, as a difference shows it. */
export function quotedPart(text: string, value: string): string | undefined {
  return value
    .split(/[\s,="{}[\]]+/)
    .filter((word) => word.length >= MIN_WORD_LENGTH && !/:$|^(true|false|null)$/.test(word))
    .find((word) => hasWord(text, word));
}

function hasWord(text: string, word: string): boolean {
  const escaped = word.replaceAll(/[^\w]/g, (character) => `\\${character}`);
  return text.includes(word) && new RegExp(`(?<![\\w-])${escaped}(?![\\w-]|\\.\\w)`).test(text);
}

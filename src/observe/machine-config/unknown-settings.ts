/** Finds the settings that are newer than Ichor's tables. Any of them may be a secret, and their effect is not known. */
import { createMemo } from '../../base/once.ts';
import { isBeyondTables } from '../../catalog/versions.ts';
import { noticesOf } from '../../talos/documents/decode.ts';
import type { ConfigDifference } from './diff.ts';
import { SECRET } from '../../talos/settings/shown.ts';
import { overlapsSetting, isWholeDocument } from '../../talos/settings/setting.ts';

export interface UnknownSetting {
  /** The name returned by `documentName`. */
  readonly document: string;
  /** Keys joined by dots, without list positions. Empty for an unknown kind. */
  readonly path: string;
}

const found = createMemo<readonly UnknownSetting[]>(4_096);

/** Empty if Ichor has tables for this Talos release. Results are cached per document, since nodes share most documents. */
export function unknownSettings(config: string, talos: string): readonly UnknownSetting[] {
  if (!isBeyondTables(talos)) return [];
  return config.split(/^---\n/m).flatMap((text) =>
    found(`${talos}\n${text}`, () =>
      noticesOf(text, talos).map(({ document, path }) => ({
        document: [document?.kind, document?.name].filter(Boolean).join('/'),
        path: path.filter((step) => typeof step === 'string').join('.'),
      })),
    ),
  );
}

/** Marks and redacts a difference that lies within an unknown setting, or holds one. */
export function markUnknown(difference: ConfigDifference, settings: readonly UnknownSetting[]): ConfigDifference {
  const setting = settings.find((unknown) => overlapsSetting(difference, unknown));
  if (setting === undefined) return difference;

  const { content: _, ...summary } = difference;
  return {
    ...summary,
    isUnknown: true,
    ...(difference.from !== undefined && { from: SECRET }),
    ...(difference.to !== undefined && { to: SECRET }),
    ...(difference.effect !== undefined && isWholeDocument(setting) && { effect: { kind: 'unknown' } }),
  };
}

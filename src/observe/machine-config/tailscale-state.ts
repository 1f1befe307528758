/** Allows for the settings that Tailscale keeps on a node's disk, whether the feature or a patch has written its document. */
import { fieldsOf, listField } from '../../base/record.ts';
import {
  advertisesNothing,
  flagsKeptAfter,
  NO_ROUTES,
  type KeptFlags,
  tailscaleEdit,
  type TailscaleEdit,
} from '../../catalog/features/tailscale-edits.ts';
import type { Digest } from './digest.ts';
import { parseConfig } from './canonical.ts';
import { settingId, type SettingDifference } from './diff.ts';
import { editConfig } from './edit-config.ts';

const TAILSCALE_DOCUMENT = 'ExtensionServiceConfig/tailscale';

/** Leaves an empty TS_ROUTES where a change has removed the routes. */
export function withRoutesWithdrawn(changed: string, running: string, talos: string): string {
  const index = environmentIn(running)?.findIndex((entry) => entry.startsWith(NO_ROUTES)) ?? -1;
  const environment = index < 0 ? undefined : environmentIn(changed);
  if (environment === undefined || !advertisesNothing(environment)) return changed;
  return editConfig(changed, talos, (documents) =>
    documents.get(TAILSCALE_DOCUMENT)?.set('environment', environment.toSpliced(index, 0, NO_ROUTES)),
  );
}

/** True for an empty TS_ROUTES on a node whose file has no routes. Both say the same. */
export function isWithdrawnRoutes({ place, change }: SettingDifference, running: string, wanted: string): boolean {
  if (change !== 'removed' || place !== settingId(TAILSCALE_DOCUMENT, ['environment', `[${NO_ROUTES}]`])) return false;
  return environmentIn(running)?.includes(NO_ROUTES) === true && advertisesNothing(environmentIn(wanted) ?? []);
}

/** What Tailscale would not take from the wanted config. */
export function tailscaleEditIn(running: string, wanted: string): TailscaleEdit | undefined {
  const before = environmentIn(running);
  const after = environmentIn(wanted);
  return before && after && tailscaleEdit(before, after);
}

/** The flags in which Tailscale differs from `config` once the node has that. It had `kept` while it had `running`. */
export function flagsKeptIn(
  { running, config }: Readonly<Record<'running' | 'config', string>>,
  kept: KeptFlags,
  digest: Digest,
): KeptFlags {
  const before = environmentIn(running);
  const after = environmentIn(config);

  return before === undefined || after === undefined ? kept : flagsKeptAfter({ before, after }, kept, digest);
}

export function hasTailscale(config: string): boolean {
  return environmentIn(config) !== undefined;
}

function environmentIn(config: string): readonly string[] | undefined {
  const document = config.includes('tailscale') ? parseConfig(config).get(TAILSCALE_DOCUMENT) : undefined;
  return document === undefined ? undefined : listField(fieldsOf(document), 'environment').map(String);
}

/**
 * Tells a config that Ichor has staged from one that somebody else has. The settings cannot tell: anybody may stage another value for a setting
 * of the cluster file. Talos keeps a config's text, so the mark is a comment, and any computer can read it without Kubernetes.
 */
import { createHash } from 'node:crypto';
import type { ActiveAndStoredConfigs } from '../../talos-api/resources/machine-config.ts';
import { canonicalConfig } from './canonical.ts';

const MARK = 'ichor-staged-v1';
const MARK_LINE = new RegExp(`^# ${MARK} [0-9a-f]+\\n`, 'gm');

/** The mark holds only for this very text, staged over this very running config. An edited or a saved copy is somebody else's. */
export function withStagedMark(config: string, running: string): string {
  const text = config.replace(MARK_LINE, '');
  const digest = createHash('sha256').update(`${running}\0${text}`).digest('hex').slice(0, 32);
  return `# ${MARK} ${digest}\n${text}`;
}

export function isStagedByOthers({ active, persistent = active }: ActiveAndStoredConfigs): boolean {
  return (
    persistent.text !== active.text &&
    persistent.text !== withStagedMark(persistent.text, active.text) &&
    canonicalConfig(persistent.text) !== canonicalConfig(active.text)
  );
}

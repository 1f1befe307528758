/** A reference yields only its current value. This pass teaches the redactor the former one, which a node still runs in the same setting. It needs no record. */
import { patternOfRedacted, type Redactor } from '../../secrets/redact.ts';
import { valueOf } from '../facts/observation.ts';
import { withContentShown, type ConfigDifference } from '../machine-config/diff.ts';
import type { ObservationPass } from './passes.ts';

export function formerSecretsPass(redactor: Redactor): ObservationPass {
  return async (seen) => {
    for (const { facts } of seen.nodes)
      redactor.add(formerSecrets((valueOf(facts.config)?.differences ?? []).map(withContentShown), redactor));
    return seen;
  };
}

/** If `talos.<redacted>` replaces `talos.old.example`, then `old.example` was the secret. */
function formerSecrets(differences: readonly ConfigDifference[], redactor: Redactor): readonly string[] {
  const running = differences.filter(({ change }) => change !== 'added').map((one) => settingText(one, one.from));
  return differences.flatMap((difference) => {
    const { document, path, change, from, to } = difference;
    if (change === 'removed' || !redactor.holdsSecret(settingText(difference, to))) return [];
    const shown = redactor.redactJson({ document, path, to });
    const pattern = patternOfRedacted(settingText(shown, shown.to));
    const parts = running.flatMap((text) => pattern.exec(text)?.slice(1) ?? []);
    // The text around the secret may have changed too.
    return parts.length === 0 && from !== undefined && shown.to !== to ? [from] : parts;
  });
}

/** Leaves out list indexes: a changed entry is one removal and one addition, perhaps at different positions. */
function settingText({ document, path }: Pick<ConfigDifference, 'document' | 'path'>, value = ''): string {
  return [document, path.replaceAll(/\[\d+\]/g, ''), value].join('\n');
}

/** Takes the secrets of a cluster out of text that its machines have written. */
import { createRedactor, secretValuesOf } from '../../secrets/redact.ts';
import { openFeatures } from '../features.ts';
import type { Opened } from '../watch/session.ts';

export type Redact = (text: string) => string;

const ofBundle = new WeakMap<Opened, Redact>();
const ofAll = new WeakMap<Opened, Promise<Redact>>();

/** Knows the secrets of the bundle. */
export function bundleRedactor(opened: Opened): Redact {
  const redact = ofBundle.get(opened) ?? createRedactor(secretValuesOf(opened.bundle)).redact;
  ofBundle.set(opened, redact);
  return redact;
}

/** Also knows those of the features. Rejects where they cannot be opened: text that may hold them is then not shown. */
export function wholeRedactor(opened: Opened): Promise<Redact> {
  const redact = ofAll.get(opened) ?? openAll(opened);
  ofAll.set(opened, redact);
  redact.catch(() => ofAll.delete(opened));
  return redact;
}

async function openAll({ host, cluster, bundle, surroundings }: Opened): Promise<Redact> {
  // Simulated machines get no real secret of a feature.
  const { secrets } =
    surroundings.simulated === undefined
      ? await openFeatures({ ...host, say() {} }, cluster, { fetchesEphemeral: false })
      : { secrets: [] };
  return createRedactor([...secretValuesOf(bundle), ...secrets]).redact;
}

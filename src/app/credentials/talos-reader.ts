/** What takes the place of an admin's secrets if the talosconfig has only a role such as os:reader. */
import { NOT_PERMITTED } from '../../base/not-permitted.ts';
import type { Random } from '../../base/system.ts';
import { encodePair } from '../../secrets/bundle.ts';
import { sampleBundle } from '../../secrets/sample-bundle.ts';
import { isTalosError, TalosApiError } from '../../talos-api/errors.ts';
import type { TalosConnector, TalosNodeSession } from '../../talos-api/port.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { NEWEST } from '../../catalog/versions.ts';

/** Has the real certificates of the two CAs that a client knows. All its keys are samples, so it must never issue a certificate. */
export async function bundleWithoutKeys(
  authorities: Readonly<Record<'os' | 'k8s', string>>,
  random: Random,
): Promise<SecretsBundle> {
  const sample = await sampleBundle(NEWEST.patch, random);
  const pairOf = (name: 'os' | 'k8s') => ({
    ...sample.certs[name],
    crt: encodePair({ crt: authorities[name], key: '' }).crt,
  });

  return { ...sample, certs: { ...sample.certs, os: pairOf('os'), k8s: pairOf('k8s') } };
}

/** Marks the refusals that a reader has to expect: those of sensitive resources and of files. */
export function asReader(connector: TalosConnector): TalosConnector {
  return {
    ...connector,
    secure: (...given) => withExpectedRefusals(connector.secure(...given)),
    either: (...given) => withExpectedRefusals(connector.either(...given)),
  };
}

function withExpectedRefusals(session: TalosNodeSession): TalosNodeSession {
  const marking = <T>(what: string, answer: Promise<T>): Promise<T> =>
    answer.catch((cause: unknown) => {
      if (!isTalosError(cause, 'permission-denied')) throw cause;
      throw new TalosApiError('permission-denied', `reading ${what} is ${NOT_PERMITTED}`, { cause });
    });

  return {
    ...session,
    getResource: (pointer, options) => marking(pointer.type, session.getResource(pointer, options)),
    listResources: (query, options) => marking(query.type, session.listResources(query, options)),
    readFile: (path, options) => marking(path, session.readFile(path, options)),
  };
}

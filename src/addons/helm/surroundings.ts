/** Keeps the user's folder, list of Helm repositories and expired logins from changing which remote chart Helm gets. */
import { existsSync, lstatSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { delimiter, join, resolve } from 'node:path';
import { IchorError, messageOf } from '../../base/errors.ts';
import type { HelmCommand } from './port.ts';

export interface Surroundings {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** The variables with paths, which may be relative. */
const PATH_VARIABLE = /^(?:PATH|SSL_CERT_(?:FILE|DIR)|HELM_\w*(?:HOME|CONFIG|CACHE|PLUGINS))$/;
/** A chart's server wants a login or a certificate. Helm has then not touched the release. */
const NEEDS_LOGIN = /failed to fetch \S+ : 40[134]|\.tgz\S*": .*(?:x509|tls):/;

/** A registry refuses the download, or Docker's credential helper fails. Helm has then not touched the release. */
const REGISTRY_REFUSES =
  /(?:\/v2\/|failed to authorize).*\b40[13]\b|pull access denied|error getting credentials|docker-credential-/;

/** Calls `run` with surroundings that fit the command. `temporary` is a folder of this call. */
export async function inOwnSurroundings(
  command: HelmCommand,
  users: Surroundings,
  temporary: string,
  run: (surroundings: Surroundings) => Promise<string>,
): Promise<string> {
  const { chart = '', repository } = command.source ?? {};
  const place = repository === undefined ? users : awayFrom(chart, users, temporary);
  if (command.login === undefined && (repository ?? chart).startsWith('oci://'))
    return fromRegistry(place, temporary, run);
  if (command.login !== undefined || !/^https?:/.test(repository ?? chart)) return run(place);

  // Helm searches the cached index of every listed repository for the chart's URL, and fails if one is missing.
  const noList = { HELM_REPOSITORY_CONFIG: join(temporary, 'repositories.yaml'), HELM_REPOSITORY_CACHE: temporary };
  try {
    return await run({ ...place, env: { ...place.env, ...noList } });
  } catch (reason) {
    if (!NEEDS_LOGIN.test(messageOf(reason))) throw reason;
    // That search is also how Helm finds the login of `helm repo add`.
    return run(place).catch((second: unknown) => {
      throw messageOf(second).includes('no cached repo found') ? reason : second;
    });
  }
}

/** Helm sends the login of Docker or of `helm registry login` even for a public chart, and a registry refuses one that has expired. */
async function fromRegistry(
  place: Surroundings,
  temporary: string,
  run: (surroundings: Surroundings) => Promise<string>,
): Promise<string> {
  try {
    return await run(place);
  } catch (reason) {
    if (!(reason instanceof IchorError) || !REGISTRY_REFUSES.test(reason.message)) throw reason;

    const config = join(temporary, 'config.json');
    // With no entry at all, Helm would ask the system's keychain.
    await writeFile(config, JSON.stringify({ auths: { 'none.invalid': {} } }));
    const env = { ...place.env, DOCKER_CONFIG: temporary, HELM_REGISTRY_CONFIG: config };

    return run({ ...place, env }).catch((second: unknown) => {
      if (!REGISTRY_REFUSES.test(messageOf(second))) throw second;
      const message = `${reason.message}. The registry refuses the chart both with this computer's stored logins and without them`;
      throw new IchorError(reason.code, message, {
        hint: "Check the chart's name. If it is private, renew the login with `helm registry login`, or put one under `chartLogins`.",
      });
    });
  }
}

/** Helm 3 prefers a path with the chart's name to `--repo`. Helm stays inside the project if it can, since mise and asdf choose it by folder. */
function awayFrom(chart: string, users: Surroundings, temporary: string): Surroundings {
  const namesake = join(users.cwd, chart);
  if (!existsSync(namesake)) return users;

  const env = { ...users.env };
  for (const [name, value] of Object.entries(env))
    if (value && PATH_VARIABLE.test(name))
      env[name] = value
        .split(delimiter)
        .map((path) => resolve(users.cwd, path))
        .join(delimiter);

  const isFree = lstatSync(namesake).isDirectory() && !existsSync(join(namesake, chart));
  return { cwd: isFree ? namesake : temporary, env };
}

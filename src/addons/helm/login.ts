/** Gives Helm the login for a chart in a config file. Its arguments are visible to other local users, and in the spec of the Helm pod. */
import type { Helm, HelmCommand } from './port.ts';
import { unescape } from 'node:querystring';

export interface ChartLogin {
  readonly username: string;
  readonly password: string;
}

/** `host` includes the port, if the URL has one. */
export type FindChartLogin = (host: string) => Promise<ChartLogin | undefined>;

const REPOSITORY = 'ichor-login';

/** A line of shell that fetches the index of the repository with the login, which Helm needs before it finds a chart there. */
export const FETCH_INDEX_SCRIPT = `case "$3" in ${REPOSITORY}/*) said=$(helm repo update 2>&1 </dev/null); [ -f "$HELM_REPOSITORY_CACHE/${REPOSITORY}-index.yaml" ] || { echo "Error: $said" >&2; exit 1; } ;; esac`;

export function withChartLogins(helm: Helm, findLogin: FindChartLogin | undefined): Helm {
  if (findLogin === undefined) return helm;
  return async (command, session, signal) => helm(await withLogin(command, findLogin), session, signal);
}

export async function withLogin(command: HelmCommand, findLogin: FindChartLogin): Promise<HelmCommand> {
  const { chart = '', repository } = command.source ?? {};
  const address = repository ?? (chart.startsWith('oci://') ? chart : '');
  if (!URL.canParse(address)) return command;

  const url = new URL(address);
  const login = (await findLogin(url.host)) ?? loginIn(url);
  if (login === undefined) return command;

  url.username = '';
  url.password = '';

  // The chart is the third argument of every command that has one.
  const [verb, second = '', , ...flags] = command.args;
  if (repository === undefined) {
    const auth = Buffer.from(`${login.username}:${login.password}`).toString('base64');
    const text = JSON.stringify({ auths: { [url.host]: { auth } } });
    return { ...command, args: [verb, second, url.href, ...flags], login: { variable: 'HELM_REGISTRY_CONFIG', text } };
  }

  const text = JSON.stringify({ repositories: [{ name: REPOSITORY, url: url.href, ...login }] });
  return {
    ...command,
    args: [verb, second, `${REPOSITORY}/${chart}`, ...flags.filter((flag) => !flag.startsWith('--repo='))],
    login: { variable: 'HELM_REPOSITORY_CONFIG', text },
  };
}

/** Helm ignores a configured login that lacks either part, so a lone token stays in its URL. */
function loginIn({ username, password }: URL): ChartLogin | undefined {
  if (username === '' || password === '') return undefined;
  return { username: unescape(username), password: unescape(password) };
}

/**
 * The machine's side of RFC 8628: it shows a code on its console and polls until approved (siderolabs/talos platform/metal/oauth2, using
 * golang.org/x/oauth2 0.36).
 */
import { sleep } from '../../base/system.ts';
import { argumentOf, argumentsOf } from '../machine/acquire.ts';
import type { ConfigFetchContext } from './config-client.ts';

const DEFAULT_INTERVAL_S = 5;

/** Returns the token for the config download. Rejects on errors that make Talos start over. */
export async function authorizeDevice(context: ConfigFetchContext, address: string, clientId: string): Promise<string> {
  const { commandLine, clock, signal, trusted, variables, ask, print } = context;
  const endpoint = (key: string, path: string): string => {
    const url = new URL(address);
    url.pathname = path;
    return argumentOf(commandLine, `talos.config.oauth.${key}`) ?? url.href;
  };
  const form = new URLSearchParams({ client_id: clientId });
  for (const name of argumentsOf(commandLine, 'talos.config.oauth.extra_variable'))
    form.set(name, variables[name] ?? '');
  const begun = await ask({ url: endpoint('device_auth_url', '/device/code'), form, trusted, signal });
  if (begun.status > 299) throw new Error(`failed to get device auth response: ${begun.status}`);

  const flow = JSON.parse(begun.body);
  print(`[OAuth] please visit the URL ${flow.verification_uri} and enter the code ${flow.user_code}`);
  const end = clock.now() + flow.expires_in * 1000;
  const poll = new URLSearchParams([
    ['grant_type', 'urn:ietf:params:oauth:grant-type:device_code'],
    ['device_code', flow.device_code],
    ...form,
  ]);
  const basic = `Basic ${Buffer.from(`${clientId}:`).toString('base64')}`;
  let intervalS = Number(flow.interval) || DEFAULT_INTERVAL_S;

  for (;;) {
    await sleep(clock, intervalS * 1000, signal);
    // An expired code restarts the flow.
    if (clock.now() >= end) return authorizeDevice(context, address, clientId);

    const tokenRequest = { url: endpoint('token_url', '/token'), form: poll, trusted, signal };
    // Until one client authentication style has worked, Go tries both on every poll (x/oauth2 internal/token.go).
    let reply = await ask({ ...tokenRequest, authorization: basic });
    if (reply.status > 299) reply = await ask(tokenRequest);
    const answer = JSON.parse(reply.body);
    if (reply.status <= 299) {
      print('[OAuth] device authorized successfully');
      return answer.access_token;
    }

    if (answer.error === 'slow_down') intervalS += 5;
    else if (answer.error !== 'authorization_pending')
      throw new Error(`failed to get device access token: ${answer.error}`);
  }
}

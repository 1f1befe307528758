/** Validates the Kubernetes API endpoint argument, in the form that `talosctl gen config` accepts. */
import { IchorError } from '../../../base/errors.ts';
import { releaseWithTables } from '../../../catalog/versions.ts';
import { hostnameOf, parseGoUrl } from '../../../talos/values/go-url.ts';

/** Throws unless the endpoint is `https://HOST[:PORT]`, which Talos' library does not check. Returns a warning if the port is missing. */
export function checkEndpoint(endpoint: string, talos: string): string | undefined {
  if (!/^https:/i.test(endpoint)) {
    const host = endpoint.replace(/^\w+:\/\//, '').replace(/\/.*$/, '');
    const hasPort = /^([^:]+|\[.*\]):\d+$/.test(host);
    throw invalidEndpointError(endpoint, 'does not begin with https://', `https://${host}${hasPort ? '' : ':6443'}`);
  }

  const url = parseGoUrl(endpoint, releaseWithTables(talos).minor);
  const host = hostnameOf(url);
  if (host === '') throw invalidEndpointError(endpoint, 'has no host');

  const port = /:(\d+)$/.exec(url.host)?.[1];
  if (port !== undefined && (Number(port) < 1 || Number(port) > 65_535))
    throw invalidEndpointError(endpoint, 'has a port outside 1 to 65535');
  if (port !== undefined) return undefined;

  return `the endpoint ${endpoint} has no port, which means 443; API servers listen on 6443`;
}

function invalidEndpointError(endpoint: string, why: string, example = 'https://10.0.4.100:6443'): IchorError {
  return new IchorError('invalid-input', `the endpoint ${JSON.stringify(endpoint)} ${why}`, {
    hint: `Write it as ${example}.`,
  });
}

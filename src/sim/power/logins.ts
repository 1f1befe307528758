/** Basic and digest authentication for simulated devices, which accept one fixed login. */
import { createHash } from 'node:crypto';
import { SIMULATED_LOGIN } from '../../base/world.ts';
import type { DeviceRequest, HttpDevice } from './board.ts';

const { username, password } = SIMULATED_LOGIN;

export function withBasicAuth(device: HttpDevice): HttpDevice {
  const expected = `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
  return (request) =>
    request.headers['authorization'] === expected
      ? device(request)
      : { status: 401, headers: { 'www-authenticate': 'Basic' }, body: '' };
}

export function withDigestAuth(algorithm: 'MD5' | 'SHA-256', device: HttpDevice): HttpDevice {
  const hash = (text: string): string => createHash(algorithm.replace('-', '')).update(text).digest('hex');
  const isRight = ({ method, path, headers }: DeviceRequest): boolean => {
    const pairs = [...(headers['authorization'] ?? '').matchAll(/(\w+)="?([^",]*)/g)];
    const { nc, cnonce, response } = Object.fromEntries(pairs.map(([, name, value]) => [name, value]));
    return (
      response ===
      hash(`${hash(`${username}:sim:${password}`)}:60dc59c6:${nc}:${cnonce}:auth:${hash(`${method}:${path}`)}`)
    );
  };
  const challenge = `Digest qop="auth", realm="sim", nonce="60dc59c6"${algorithm === 'MD5' ? '' : `, algorithm=${algorithm}`}`;

  return (request) =>
    isRight(request) ? device(request) : { status: 401, headers: { 'www-authenticate': challenge }, body: '' };
}

/** The keys with which Flux fetches over SSH: its own, and the server's. */
import { createPrivateKey, createPublicKey } from 'node:crypto';
import type { Random } from '../../base/system.ts';
import type { IchorError } from '../../base/errors.ts';
import { messageOf } from '../../base/errors.ts';
import { gitToolOutput } from '../../base/git.ts';
import { exitCodeOf, runProgram } from '../../base/program.ts';
import type { Host } from '../environment/host.ts';
import type { RepositoryUrl } from '../../spec/repository-url.ts';
import { hostKeysIn, keyscanArguments, type HostKey } from '../../spec/known-hosts.ts';
import { NothingWritten } from '../../base/no-change.ts';

export interface DeployKey {
  /** In OpenSSH's format, which both Flux and `ssh-add` read. */
  readonly privateKey: string;
  /** A line of `authorized_keys`. */
  readonly publicKey: string;
}

const TYPE = 'ssh-ed25519';
/** The PKCS #8 structure of an Ed25519 key, up to its seed (RFC 8410). */
const PKCS8_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');

/** Makes an Ed25519 key in memory. `ssh-keygen` would write it to the disk in the clear. */
export function generateDeployKey(random: Random, comment: string): DeployKey {
  const seed = random.bytes(32);
  const key = createPrivateKey({ key: Buffer.concat([PKCS8_PREFIX, seed]), format: 'der', type: 'pkcs8' });
  const point = createPublicKey(key).export({ format: 'der', type: 'spki' }).subarray(-32);
  const blob = sshStrings(TYPE, point);
  const check = random.bytes(4);
  const secret = Buffer.concat([check, check, blob, sshStrings(Buffer.concat([seed, point]), comment)]);
  const padding = Buffer.from([1, 2, 3, 4, 5, 6, 7].slice(0, (8 - (secret.length % 8)) % 8));
  const file = Buffer.concat([
    Buffer.from('openssh-key-v1\0'),
    sshStrings('none', 'none', ''),
    uint32(1),
    sshStrings(blob, Buffer.concat([secret, padding])),
  ]);
  const lines = file.toString('base64').match(/.{1,70}/g) ?? [];

  return {
    privateKey: ['-----BEGIN OPENSSH PRIVATE KEY-----', ...lines, '-----END OPENSSH PRIVATE KEY-----', ''].join('\n'),
    publicKey: `${TYPE} ${blob.toString('base64')} ${comment}`,
  };
}

function sshStrings(...parts: readonly (string | Uint8Array)[]): Buffer {
  return Buffer.concat(parts.map((part) => Buffer.from(part)).flatMap((bytes) => [uint32(bytes.length), bytes]));
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

const SCAN_TIMEOUT_MS = 60_000;

/** Asks the server for all its keys: Flux may negotiate another type than OpenSSH does, and then refuses a list that lacks it. */
export async function scanHostKeys({ env, signal }: Host, repository: RepositoryUrl): Promise<readonly HostKey[]> {
  const { host } = repository;
  const args = keyscanArguments(repository);
  const unread = (why: string): IchorError =>
    new NothingWritten(
      'unreachable',
      `the SSH host keys of ${host} could not be read: ${why}`,
      'Check the URL, pass the keys with --known-hosts FILE, or use the https:// URL.',
    );
  const scan = await runProgram('ssh-keyscan', args, { env, signal, timeoutMs: SCAN_TIMEOUT_MS });
  if (exitCodeOf(scan) !== undefined && `${scan.stdout}${scan.stderr}`.trim() === '')
    throw unread('it does not answer');

  const text = await Promise.try(gitToolOutput, 'ssh-keyscan', scan).catch((reason: unknown) => {
    throw unread(messageOf(reason));
  });
  const keys = hostKeysIn(text, repository);
  if (keys.length === 0) throw unread('it does not answer');

  return keys;
}

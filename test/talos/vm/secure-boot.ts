/** Secure Boot with a key that is made for one cluster: the firmware's key lists, signed images, and the policy by which a TPM unseals. */
import { execFileSync } from 'node:child_process';
import { createHash, createPublicKey, sign as signBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { installPypiPackage } from '../../support/pypi.ts';
import { cacheDirectory } from '../../support/real.ts';
import { FOLDER } from '../cluster/folder.ts';
import { writeFiles } from '../cluster/parts.ts';

const KEYS = join(FOLDER, 'signer');
const KEY = join(KEYS, 'key.pem');
const CERTIFICATE = join(KEYS, 'certificate.pem');
const OWNER = '5f1e2c3d-7a48-4b69-8c0d-1e2f3a4b5c6d';

/** Talos has measured these when it opens a volume (internal/pkg/secureboot). */
const PHASES = ['enter-initrd', 'leave-initrd', 'enter-machined'];

/** TPM_CC_PolicyPCR, and the selection of PCR 11 in the bank SHA-256. */
const POLICY_OF_PCR_11 = Buffer.from('0000017f00000001000b03000800', 'hex');

/** The firmware then enforces Secure Boot, and trusts no other key. */
export function enrolKey(variables: string): void {
  if (!existsSync(KEY)) {
    mkdirSync(KEYS, { recursive: true });
    const request = 'req -x509 -newkey rsa:2048 -nodes -subj /CN=lab'.split(' ');
    execFileSync('openssl', [...request, '-keyout', KEY, '-out', CERTIFICATE], { stdio: 'pipe' });
  }

  const lists = ['--set-pk', '--add-kek', '--add-db'].flatMap((flag) => [flag, OWNER, CERTIFICATE]);
  editVariables(variables, [...lists, '--secure-boot']);
}

/** What a firmware update does: the revocation list gets a new entry, which concerns no image of this machine. */
export function extendRevocations(variables: string): void {
  editVariables(variables, ['--add-dbx-hash', OWNER, sha256(Buffer.from('a revoked loader')).toString('hex')]);
}

export function sign(unsigned: string, signed: string): void {
  execFileSync('sbsign', ['--key', KEY, '--cert', CERTIFICATE, '--output', signed, unsigned], { stdio: 'pipe' });
}

/**
 * Writes the two sections with which the TPM accepts this UKI, and returns their files. `measured` has the other sections, in the order in which
 * systemd-stub measures them.
 */
export function policySections(
  measured: Readonly<Record<string, string>>,
  folder: string,
): Readonly<Record<string, string>> {
  const files = { '.pcrpkey': join(folder, 'pcrpkey'), '.pcrsig': join(folder, 'pcrsig') };
  const key = createPublicKey(readFileSync(KEY));
  writeFiles(folder, { pcrpkey: { text: key.export({ type: 'spki', format: 'pem' }).toString() } });
  const events = [
    ...Object.entries({ ...measured, '.pcrpkey': files['.pcrpkey'] }).flatMap(([name, file]) => [
      Buffer.from(`${name}\0`),
      readFileSync(file),
    ]),
    ...PHASES.map((phase) => Buffer.from(phase)),
  ];
  const register = events.reduce<Buffer>((value, event) => sha256(value, sha256(event)), Buffer.alloc(32));
  const policy = sha256(Buffer.alloc(32), POLICY_OF_PCR_11, sha256(register));
  const bank = {
    pcrs: [11],
    pkfp: sha256(key.export({ type: 'pkcs1', format: 'der' })).toString('hex'),
    pol: policy.toString('hex'),
    sig: signBytes('sha256', policy, readFileSync(KEY)).toString('base64'),
  };
  writeFiles(folder, { pcrsig: { text: JSON.stringify({ sha256: [bank] }) } });

  return files;
}

function editVariables(file: string, flags: readonly string[]): void {
  const program = join(installPypiPackage('virt-firmware==26.10', cacheDirectory()), 'virt-fw-vars');
  execFileSync(program, ['--inplace', file, ...flags], { stdio: 'pipe' });
}

function sha256(...parts: readonly Buffer[]): Buffer {
  return createHash('sha256').update(Buffer.concat(parts)).digest();
}

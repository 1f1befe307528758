import { expect, test } from 'vitest';
import { isMoreThanToken, parseCredential, unwrapped, type CredentialKind } from './credential.ts';

const TOKEN = 'ghp_canary12345678';
const AGE = `AGE-SECRET-KEY-1${'Q'.repeat(58)}`;

function sshKey(cipher: string): string {
  const body = btoa(`openssh-key-v1\0\0\0\0${String.fromCharCode(cipher.length)}${cipher}`);
  const label = 'OPENSSH PRIVATE KEY';
  return `-----BEGIN ${label}-----\n${body.slice(0, 16)}\n${body.slice(16)}\n-----END ${label}-----\n`;
}

const KEY = sshKey('none');

test.each<[CredentialKind, string]>([
  ['password', TOKEN],
  ['password', ' two words '],
  ['password', '"quoted"'],
  ['password', '{\n  "type": "service_account"\n}\n'],
  ['ssh-key', KEY],
  ['ssh-key', KEY.trim()],
  ['ssh-key', `my key\n${KEY} \n`],
  ['ssh-key', KEY.replaceAll('\n', '\r\n')],
  ['ssh-key-with-passphrase', sshKey('aes256-ctr')],
  ['age-key', AGE],
  ['age-key', `# public key: age1abc\r\n${AGE}\r\n\n${AGE}\n`],
])('a working %s is unchanged (case %#)', (kind, text) => {
  expect(parseCredential(kind, text, 'it')).toBe(text);
});

test.each<[CredentialKind, string, string]>([
  ['token', ' any ', 'any'],
  ['password', 'any \n\n', 'any'],
  ['password', '\r\nany\r', 'any'],
  ['password', '\uFEFFany', 'any'],
  ['password', `\t${TOKEN} `, TOKEN],
  ['password', `"${TOKEN}" \r\n`, TOKEN],
  ['password', `${TOKEN}\u200B`, TOKEN],
  ['ssh-key', KEY.replaceAll(/^/gm, '    '), KEY],
  ['ssh-key', KEY.replaceAll('\n', ' '), KEY],
  ['ssh-key', JSON.stringify(KEY), KEY],
  ['age-key', `  ${AGE} \n`, AGE],
  ['age-key', `Public key: age1abc\n${AGE}`, AGE],
  ['age-key', `# public key: age1abc ${AGE}`, AGE],
])('a pasted %s is cleaned, once and for all (case %#)', (kind, text, clean) => {
  expect([text, clean].map((one) => parseCredential(kind, one, 'it'))).toEqual([clean, clean]);
});

test.each<[CredentialKind, string, string]>([
  ['token', 'is empty', ' \n'],
  ['token', 'is larger than 64 KiB', 'a'.repeat(70_000)],
  ['password', 'has several lines', `${TOKEN}\nuser: me`],
  ['password', 'is a private key', KEY],
  ['ssh-key', 'is a public key', 'ssh-ed25519 AAAA me@laptop'],
  ['ssh-key', 'is not a private SSH key', '~/.ssh/id_ed25519'],
  ['ssh-key', "is in PuTTY's format", 'PuTTY-User-Key-File-3: ssh-ed25519'],
  ['ssh-key', 'is cut off', KEY.slice(0, 60)],
  ['ssh-key', 'has a passphrase', sshKey('aes256-ctr')],
  ['age-key', 'is a public key', 'age1abc'],
  ['age-key', 'is cut off or damaged', AGE.slice(0, -1)],
  ['age-key', 'is not an age key', TOKEN],
])('a %s that %s is refused, and not quoted', (kind, cause, text) => {
  expect(() => parseCredential(kind, text, 'it')).toThrow(new RegExp(`^it ${cause}$`));
});

test.each([
  'export GITHUB_TOKEN=VALUE',
  "export X='VALUE' # for Flux",
  'GIT_TOKEN="VALUE"',
  'set GH=VALUE',
  'set -gx GH VALUE',
  '$env:GH = "VALUE";',
  'token: VALUE',
  'Authorization: Bearer VALUE',
  '"VALUE" ',
])('the token is found in %s, and only one of a known form is taken from a password', (form) => {
  const known = form.replace('VALUE', TOKEN);
  const other = form.replace('VALUE', 'c2FtcGxl==');

  expect(parseCredential('password', known, 'it')).toBe(TOKEN);
  expect(parseCredential('password', other, 'it')).toBe(other);
  expect([unwrapped(other), isMoreThanToken(other)]).toEqual(['c2FtcGxl==', true]);
});

test.each(['c2FtcGxl==', 'key==', 'ATBB-a_b.c', 'token12'])('the token %s stays as it is', (token) => {
  expect([unwrapped(token), isMoreThanToken(token)]).toEqual([token, false]);
});

/** A unified kernel image signed by the key that Debian's OVMF for tests trusts: systemd's stub with kernel, initramfs and command line in it. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export const STUB = '/usr/lib/systemd/boot/efi/linuxx64.efi.stub';
const KEY = '/usr/share/ovmf/PkKek-1-snakeoil.key';
const CERTIFICATE = '/usr/share/ovmf/PkKek-1-snakeoil.pem';

export interface ImageParts {
  readonly kernel: string;
  readonly initramfs: Buffer;
  readonly commandLine: string;
}

export function signedImage({ kernel, initramfs, commandLine }: ImageParts): Buffer {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-uki-'));
  const path = (name: string): string => join(folder, name);

  try {
    writeFileSync(path('initramfs'), initramfs);
    writeFileSync(path('cmdline'), `${commandLine}\0`);
    const sections = [
      ['.cmdline', path('cmdline'), '0x30000'],
      ['.linux', kernel, '0x2000000'],
      ['.initrd', path('initramfs'), '0x3000000'],
    ] as const;
    execFileSync('objcopy', [
      ...sections.flatMap(([name, file, at]) => [
        '--add-section',
        `${name}=${file}`,
        '--change-section-vma',
        `${name}=${at}`,
      ]),
      STUB,
      path('plain.efi'),
    ]);
    execFileSync('openssl', ['rsa', '-in', KEY, '-passin', 'pass:snakeoil', '-out', path('key')], { stdio: 'pipe' });
    execFileSync(
      'sbsign',
      ['--key', path('key'), '--cert', CERTIFICATE, '--output', path('signed.efi'), path('plain.efi')],
      { stdio: 'pipe' },
    );

    return readFileSync(path('signed.efi'));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

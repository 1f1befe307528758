import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { findIpxeBinaries } from './binaries.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-ipxe-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it("the ARM64 iPXE binary is found under Debian 13's file name, but arm64/snponly.efi takes precedence", () => {
  const found = () => findIpxeBinaries([folder]).map(({ name, path }) => [name, path]);
  writeFileSync(join(folder, 'snponly.efi'), '');
  writeFileSync(join(folder, 'ipxe-arm64.efi'), '');
  expect(found()).toEqual([
    ['snponly.efi', join(folder, 'snponly.efi')],
    ['arm64/snponly.efi', join(folder, 'ipxe-arm64.efi')],
  ]);

  mkdirSync(join(folder, 'arm64'));
  writeFileSync(join(folder, 'arm64', 'snponly.efi'), '');
  expect(found().at(-1)).toEqual(['arm64/snponly.efi', join(folder, 'arm64', 'snponly.efi')]);
});

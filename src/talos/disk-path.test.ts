import { expect, test } from 'vitest';
import { diskPathExpression, diskPathOf } from './disk-path.ts';

test.each([
  ['/dev/sda', 'disk.dev_path == "/dev/sda"'],
  ['/dev/disk/by-id/ata-Samsung_S6Z1', '"/dev/disk/by-id/ata-Samsung_S6Z1" in disk.symlinks'],
  ['/dev/disk/by-path/pci-0000:00:17.0-ata-1', '"/dev/disk/by-path/pci-0000:00:17.0-ata-1" in disk.symlinks'],
])('%s converts to %s and back', (path, expression) => {
  expect(diskPathExpression(path)).toBe(expression);
  expect(diskPathOf(expression)).toBe(path);
});

test('no path is extracted from an expression with further conditions', () => {
  expect(diskPathOf('disk.dev_path == "/dev/sda" && !disk.readonly')).toBeUndefined();
  expect(diskPathOf('"/dev/disk/by-id/a" in disk.symlinks || "/dev/disk/by-id/b" in disk.symlinks')).toBeUndefined();
});

import { describe, expect, it } from 'vitest';
import { afterReverting, afterRunning, afterStart, afterWriting, imageToServe, type DiskImages } from './disk-image.ts';

const OLD = { talos: 'v1.13.8', schematic: 'a' };
const NEW = { talos: 'v1.13.9', schematic: 'b' };
const running = afterRunning(undefined, OLD, 'boot-1');
const written = afterWriting(running, NEW, 'boot-1');

describe('a node that always netboots', () => {
  it.each<readonly [string, DiskImages, string]>([
    ['the running version', running, OLD.talos],
    [
      'the new version once the disk is written, even if the old version is still running',
      afterRunning(written, OLD, 'boot-1'),
      NEW.talos,
    ],
    ['the new version after it was observed running', afterRunning(written, NEW, 'boot-2'), NEW.talos],
    ['the old version if the new one never came up, since Talos has reverted', afterStart(written), OLD.talos],
    ['the old version after a rollback', afterReverting(afterRunning(written, NEW, 'boot-2'), 'boot-2'), OLD.talos],
    ['the same version after a reboot', afterStart(running), OLD.talos],
    ['the running version after a rollback to an unknown image', afterReverting(running, 'boot-1'), OLD.talos],
  ])('is served %s', (_name, images, talos) => {
    expect(imageToServe(images).talos).toBe(talos);
  });

  it('keeps its fallback boot entry across reboots', () => {
    const restarted = afterRunning(afterRunning(written, NEW, 'boot-2'), NEW, 'boot-3');

    expect(restarted).toEqual({ current: NEW, before: OLD });
  });
});

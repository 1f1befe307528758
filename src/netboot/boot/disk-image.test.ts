import { describe, expect, it } from 'vitest';
import { afterReverting, afterRunning, afterStart, afterWriting, imageToServe, type DiskImages } from './disk-image.ts';

const OLD = { talos: 'v1.13.8', schematic: 'a' };
const NEW = { talos: 'v1.13.9', schematic: 'b' };
const running = afterRunning(undefined, OLD, 'boot-1');
const written = afterWriting(running, NEW, 'boot-1');

// @proves S4-59
describe('a node that boots from the network is given what its disk has', () => {
  it.each<readonly [string, DiskImages, string]>([
    ['what it runs', running, OLD.talos],
    [
      'the new version as soon as the disk is written, also when the node is looked at once more',
      afterRunning(written, OLD, 'boot-1'),
      NEW.talos,
    ],
    ['the new version after it was seen to run', afterRunning(written, NEW, 'boot-2'), NEW.talos],
    ['the one before when the new one was started and never seen: Talos went back', afterStart(written), OLD.talos],
    ['the one before after a rollback', afterReverting(afterRunning(written, NEW, 'boot-2'), 'boot-2'), OLD.talos],
    ['the same after a restart in between', afterStart(running), OLD.talos],
    ['what it runs after a rollback to something that nobody has seen', afterReverting(running, 'boot-1'), OLD.talos],
  ])('%s', (_name, images, talos) => {
    expect(imageToServe(images).talos).toBe(talos);
  });

  it('remembers the other boot entry through restarts', () => {
    const restarted = afterRunning(afterRunning(written, NEW, 'boot-2'), NEW, 'boot-3');

    expect(restarted).toEqual({ current: NEW, before: OLD });
  });
});

import { describe, expect, it } from 'vitest';
import { BEHAVIOURS } from './behaviours.ts';

describe('what the simulator says of itself', () => {
  it('names every behaviour once', () => {
    expect(new Set(BEHAVIOURS.map((behaviour) => behaviour.name)).size).toBe(BEHAVIOURS.length);
  });

  it('cites a recording or a suite that the real program passes for what is recorded, and a file of its upstream for what was read', () => {
    const unfounded = BEHAVIOURS.filter(
      ({ mark, source }) =>
        (mark === 'recorded' && !/recordings|contract suite|seen on real Talos/.test(source)) ||
        (mark === 'read in source' &&
          !/(siderolabs|etcd-io|kubernetes|fluxcd|tigera|longhorn|proxmox|tianocore|arendst|openstack)\/[\w-]+/.test(
            source,
          )),
    );

    expect(unfounded).toEqual([]);
  });
});

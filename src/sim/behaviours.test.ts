import { describe, expect, it } from 'vitest';
import { BEHAVIOURS } from './behaviours.ts';

describe('the list of simulated behaviours', () => {
  it('has no duplicate names', () => {
    expect(new Set(BEHAVIOURS.map((behaviour) => behaviour.name)).size).toBe(BEHAVIOURS.length);
  });

  it('cites real-world evidence for each "recorded" entry, and an upstream repository for each "read in source" entry', () => {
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

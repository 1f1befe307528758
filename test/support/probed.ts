/** The ids of a plan's steps, with the pod probes around them. `suffix` is what the test prints after an id. */
export function probed(ids: readonly unknown[], suffix = ''): readonly unknown[] {
  return [`probe-pods/before${suffix}`, ...ids, `probe-pods/after${suffix}`];
}

/** Leaves out the probe after the first node of a role, for a test that is about other steps. */
export function isNoInterimProbe(id: string): boolean {
  return !id.startsWith('probe-pods/first');
}

/** The ids of a plan's steps, with the pod probes around them. `suffix` is what the test prints after an id. */
export function probed(ids: readonly unknown[], suffix = ''): readonly unknown[] {
  return [`probe-pods/before${suffix}`, ...ids, `probe-pods/after${suffix}`];
}

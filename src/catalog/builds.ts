/** Community and self-made builds of Talos append their own suffix to the release's tag: `-2`, `-rpi5`, `-3-g1a2b3c4-dirty`. */

/** Returns the Talos release that a tag or a reported version was built from, or undefined if the text names none. */
export function releaseOfBuild(tag: string): string | undefined {
  const release = /^v?(1\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?)(?:$|[-+_.])/.exec(tag)?.[1];
  return release === undefined ? undefined : `v${release}`;
}

/** The version to use in comparisons. A custom build counts as the release that it was built from. */
export function comparableVersion(version: string): string {
  return releaseOfBuild(version) ?? version;
}

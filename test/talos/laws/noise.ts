/** The keys of a snapshot that change without any edit, each with its reason. */

export const NOISE: readonly (readonly [keys: RegExp, reason: string])[] = [
  [/[/ ](veth|cni0)/, 'links of pods come and go with the pods'],
];

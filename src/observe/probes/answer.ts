/** The answer to one probe. */

export type ProbeAnswer =
  | { readonly kind: 'holds'; readonly text: string }
  /** Not so, or it could not be asked. */
  | { readonly kind: 'fails'; readonly text: string }
  /** Not so, for a reason that is no failure: something that others put into the cluster is not there yet. */
  | { readonly kind: 'waits'; readonly text: string }
  /** No API shows it: a person has to look. */
  | { readonly kind: 'unseen'; readonly text: string };

export function holds(text: string): ProbeAnswer {
  return { kind: 'holds', text };
}

export function fails(text: string): ProbeAnswer {
  return { kind: 'fails', text };
}

export function waits(text: string): ProbeAnswer {
  return { kind: 'waits', text };
}

export function unseen(text: string): ProbeAnswer {
  return { kind: 'unseen', text };
}

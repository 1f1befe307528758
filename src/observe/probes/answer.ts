/** The answer to one probe. */

export type ProbeAnswer =
  | { readonly kind: 'holds'; readonly text: string }
  /** The condition is not met, or could not be checked. `isLasting`: only other hardware would meet it. `isUnread`: a request to Kubernetes failed. */
  | { readonly kind: 'fails'; readonly text: string; readonly isLasting?: true; readonly isUnread?: true }
  /** The condition is not met yet, because something that others install is still missing. Not a failure. */
  | { readonly kind: 'waits'; readonly text: string }
  /** No API exposes the condition, so a person must check it. */
  | { readonly kind: 'unseen'; readonly text: string };

export function holds(text: string): ProbeAnswer {
  return { kind: 'holds', text };
}

export function fails(text: string): ProbeAnswer {
  return { kind: 'fails', text };
}

export function unreadInKubernetes(text: string): ProbeAnswer {
  return { kind: 'fails', text, isUnread: true };
}

export function waits(text: string): ProbeAnswer {
  return { kind: 'waits', text };
}

export function unseen(text: string): ProbeAnswer {
  return { kind: 'unseen', text };
}

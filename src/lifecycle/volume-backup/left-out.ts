/** Names a PVC that a run loses and does not restore. */
export interface LeftOut {
  readonly claim: string;
  /** The history of its lost files, if that is known. */
  readonly history?: string | undefined;
  readonly why: string;
}

export function leftOutText({ claim, history, why }: LeftOut): { readonly message: string; readonly hint: string } {
  return {
    message: `this run does not restore ${claim}: ${why}`,
    hint: `\`ichor restore --volumes ${claim}${history ? ` --history ${history}` : ''}\` restores it afterwards.`,
  };
}

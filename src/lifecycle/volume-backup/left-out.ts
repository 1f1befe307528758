/** Names a PVC that a run loses and does not restore. */
export interface LeftOut {
  readonly claim: string;
  /** The history of its lost files, if that is known. */
  readonly history?: string;
  readonly why: string;
  /** The run restores the PVC from another history. */
  readonly isSuperseded?: boolean;
  /** The next run tries again. */
  readonly staysDue?: boolean;
}

export const HAS_NEW_FILES = 'an interrupted run was going to restore it, but it now has new files';

export function leftOutText({ claim, history, why, isSuperseded }: LeftOut): {
  readonly message: string;
  readonly hint: string;
} {
  const files = isSuperseded ? `the files that ${claim} lost earlier` : claim;
  const command = `ichor restore --volumes ${claim}${history ? ` --history ${history}` : ''}`;

  return {
    message: `this run does not restore ${files}: ${why}`,
    hint: `\`${command}\` restores ${isSuperseded ? 'them' : 'it'} afterwards.`,
  };
}

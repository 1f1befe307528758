/**
 * The terms by which a remedy says where a setting is edited. Without a cluster file, `without-file/advice.ts` puts the machine config in their
 * place. Use these constants in a remedy, and never spell the terms out.
 */

export const THE_FILE = 'the cluster file';
export const YOUR_PATCHES = 'your patches';

/** The words before `ichor runbook` in a remedy. Without a cluster file, both are left out. */
export const RUNBOOK_LEAD = '. For details, run ';

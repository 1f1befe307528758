/**
 * Reports a line of progress. A `notice`, such as a warning, stays on the screen when the next line comes. A `detail` only says what the step
 * is busy with, so a log prints it only with `--verbose`.
 */
export type Report = (message: string, kind?: 'notice' | 'detail') => void;

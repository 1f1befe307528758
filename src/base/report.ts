/** Reports a line of progress. A `notice`, such as a warning, stays on the screen when the next line comes. */
export type Report = (message: string, kind?: 'notice') => void;

/** One row of the review of `check`'s errors. docs/design/04-errors-and-warnings.md explains the grounds. */
import type { Variation } from '../checked.ts';

type Ground = 'Talos refuses it' | 'the cluster breaks' | 'data, secrets or access are at risk' | 'Ichor cannot do it';

export const REFUSED: Ground = 'Talos refuses it';
export const BREAKS: Ground = 'the cluster breaks';
export const RISK: Ground = 'data, secrets or access are at risk';
export const CANNOT: Ground = 'Ichor cannot do it';

/** `refused` gives the error. Each of `working` is laid over it, and then the file has no error at all. */
type Row = readonly [ground: Ground, refused: Variation, working: Variation, ...more: Variation[]];

export type Rows = Readonly<Record<string, Row>>;

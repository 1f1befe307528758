export { at, isReady, listAt } from '../shared/fields.ts';

/** Wipes machines, and then applies the file. Other folders import only this entry. */
export { rebuild, rebuildAll } from './rebuild-operation.ts';

import { expect, test } from 'vitest';
import { readClaimFolder } from './claim-folder.ts';

const MARKS = '/data/.ichor/marks';
const FOLDERS = ['pvc-a', 'pvc-b', 'pvc-c'];

function nodeWithMarks(listsMarks: boolean) {
  const listed: string[] = [];
  const entry = (path: string) => ({ path, sizeBytes: 1, isFolder: false, modifiedMs: 0 });
  const session = {
    async listFiles(path: string) {
      listed.push(path);
      if (path === MARKS) return listsMarks ? FOLDERS.map((name) => entry(`${MARKS}/${name}`)) : undefined;

      return [entry(path.startsWith(MARKS) ? path : `${path}/note`)];
    },
    readFile: async (path: string) => new TextEncoder().encode(path),
  };

  return { session, listed };
}

test.each([
  ['lists the marks of a volume once', true, 1],
  ['looks for each mark if that listing breaks off', false, 4],
])('a reader of many PVCs %s', async (_, listsMarks, listingsOfMarks) => {
  const { session, listed } = nodeWithMarks(listsMarks);
  const listings = new Map();

  const folders = await Promise.all(FOLDERS.map((name) => readClaimFolder(session, `/data/${name}`, {}, listings)));

  expect(folders).toEqual(FOLDERS.map((name) => ({ kind: 'files', mark: `${MARKS}/${name}` })));
  expect(listed.filter((path) => path.startsWith(MARKS))).toHaveLength(listingsOfMarks);
});

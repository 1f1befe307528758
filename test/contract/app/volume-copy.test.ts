/** The shell of the guide's copy commands, on a local folder. Two functions stand in for the node and the pod. */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { CommandFolder } from '../../support/cli-in-process.ts';
import { guideVolumeCopy } from '../../support/guide-volume.ts';
import { hasPrograms } from '../../support/needs.ts';

const STAND_INS = `
ichor() { tar -czf - -C "$5" claim; }
kubectl() {
  case $3 in
    create) cat >pod.yaml ;;
    exec) shift 6; (cd "$FOLDER" && "$@") ;;
  esac
}
`;

/** A claim that was copied out and erased, and in which its application has started afresh. */
function afterRestore() {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  const volume = folder.path('volume');
  const claim = folder.path('volume', 'claim');
  const archive = folder.path('data.tar.gz');
  const copy = (direction: 'out' | 'back'): number | null => {
    const script = STAND_INS + guideVolumeCopy(direction, { FOLDER: volume, ARCHIVE: archive });
    return spawnSync('sh', ['-c', script], { cwd: folder.path() }).status;
  };
  mkdirSync(claim, { recursive: true });
  chmodSync(claim, 0o777);
  writeFileSync(`${claim}/table`, 'kept');
  expect(copy('out')).toBe(0);

  rmSync(claim, { recursive: true });
  mkdirSync(claim, { mode: 0o755 });
  writeFileSync(`${claim}/fresh`, '');
  return { copy, volume, claim, archive, pod: folder.path('pod.yaml') };
}

describe.runIf(hasPrograms('tar', 'gzip', 'mktemp'))('copying a volume back', () => {
  test('restores the files and their modes, and sets newer files aside', () => {
    const { copy, volume, claim, pod } = afterRestore();

    expect(copy('back')).toBe(0);

    expect([readdirSync(claim), readFileSync(`${claim}/table`, 'utf8')]).toEqual([['table'], 'kept']);
    expect(statSync(claim).mode & 0o777).toBe(0o777);
    expect(readdirSync(volume, { recursive: true })).toContainEqual(
      expect.stringMatching(/^\.old\.\w+\/claim\/fresh$/),
    );
    expect(parse(readFileSync(pod, 'utf8')).spec).toMatchObject({
      nodeName: 'cp-1',
      volumes: [{ hostPath: { path: volume } }],
    });
  });

  test('replaces nothing if the archive is truncated', () => {
    const { copy, claim, archive } = afterRestore();
    truncateSync(archive, 60);

    expect(copy('back')).not.toBe(0);

    expect(readdirSync(claim)).toEqual(['fresh']);
  });
});

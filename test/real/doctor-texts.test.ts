/** A rule of the doctor must not wait for a text that nobody prints: each piece is looked for in the real program that is said to print it. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { splitPattern, type MessageSource } from '../../src/health/rule.ts';
import { RULES } from '../../src/health/rules/all.ts';
import { real } from '../support/real.ts';

const apiserver = real('kube-apiserver');
const PROGRAMS = {
  talos: real('machined-1.13.9'),
  talosctl: real('talosctl-1.13.9'),
  etcd: real('etcd-of-talos-1.13.9'),
  containerd: real('containerd'),
  apiserver,
  kubelet: apiserver && join(dirname(apiserver), 'kubelet'),
};

for (const [speaker, path] of Object.entries(PROGRAMS))
  test.skipIf(path === undefined)(`${speaker} has every text that the doctor expects of it`, () => {
    const program = readFileSync(path ?? '');
    const texts = RULES.flatMap((rule) => rule.texts?.[speaker as MessageSource] ?? []);
    const pieces = texts.flatMap((text) => splitPattern(text).map((piece) => piece.replaceAll(/^[ :,]+|[ :,]+$/g, '')));

    expect(texts).not.toEqual([]);
    expect(pieces.filter((piece) => !program.includes(piece))).toEqual([]);
  });

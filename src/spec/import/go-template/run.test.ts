import { expect, it, onTestFinished, vi } from 'vitest';
import { runTemplate } from './run.ts';

const data = {
  name: 'cp-1',
  ip: '10.0.0.1',
  count: 3,
  none: null,
  list: ['a', 'b'],
  map: { z: 1, a: 2 },
  version: 'v1.13.9',
};
const run = (template: string) => runTemplate(template, { data, place: 'a.tpl', hint: 'Write its value.' });

it.each([
  ['{{ .name }} {{ $.count }}', 'cp-1 3'],
  ['a \n {{- .name -}} \n b', 'acp-1b'],
  ['{{ if .none }}a{{ else if eq .count 2 3 }}b{{ else }}c{{ end }}', 'b'],
  ['{{ range $i, $one := .list }}{{ $i }}{{ $one }}{{ . }}{{ end }}', '0aa1bb'],
  ['{{ range $key, $value := .map }}{{ $key }}={{ $value }} {{ end }}', 'a=2 z=1 '],
  ['{{ range .none }}a{{ else }}b{{ end }}', 'b'],
  ['{{ range .list }}{{ if eq . "a" }}{{ continue }}{{ end }}{{ . }}{{ end }}', 'b'],
  ['{{ with .map }}{{ .z }}{{ end }}', '1'],
  ['{{ $n := 1 }}{{ range .list }}{{ $n = add $n 1 }}{{ end }}{{ $n }}', '3'],
  ['{{ .name | upper | quote }}', '"CP-1"'],
  ['{{ printf "%s/%d" (index .list 1) 24 }}', 'b/24'],
  ['{{ .none | default "x" }}', 'x'],
  ['{{ "a\\nb" | nindent 2 }}', '\n  a\n  b'],
  ['{{ .list | toJson }} {{ join "," .list }} {{ len .list }}', '["a","b"] a,b 2'],
  ['{{ semverCompare ">=1.13.0" .version }}', 'true'],
  ['{{ keys .map | sortAlpha }} {{ dig "map" "z" 7 . }} {{ dig "map" "q" 7 . }}', '[a z] 1 7'],
  ['{{ (split "-" .name)._1 | add1 | mul 3 }} {{ div 7 2 }} {{ mod 7 2 }} {{ trunc -1 .name }}', '6 3 1 1'],
  ['{{ append .list "a" | uniq }} {{ without .list "a" }} {{ print "a" 1 2 }}', '[a b] [b] a1 2'],
  ['{{ atoi "010" }} {{ atoi "1.5" }} {{ int "07" }}', '10 0 7'],
  ['{{ "}}" }}', '}}'],
  ['{{ regexReplaceAll "^(?P<role>[[:alpha:]]+)\\\\-(.)" .name "${2}.$role$2x$$" }}', '1.cp$'],
  ['{{ regexReplaceAll "a*" "baac" "-" }} {{ regexReplaceAllLiteral "p" .name "$0" }}', '-b-c- c$0-1'],
  [
    '{{ regexMatch "(?i)^CP" .name }} {{ mustRegexFind "[0-9]+$" .name }} {{ regexFindAll "." .name 2 }}',
    'true 1 [c p]',
  ],
  ['{{ regexSplit "-" "-a-b-" -1 }} {{ regexSplit "" "abc" 2 }} {{ regexQuoteMeta "1.2" }}', '[ a b ] [a bc] 1\\.2'],
  ['{{ template "x" .name }}{{ define "x" }}<{{ $ }}>{{ end }}{{ block "y" 2 }}{{ . }}{{ end }}', '<cp-1>2'],
  ['{{ .ip.String }} {{ .ip.Is6 }}', '10.0.0.1 false'],
])('%s renders the same as in Go', (template, text) => {
  expect(run(template).text).toBe(text);
});

it('keeps the comments of the branches that were taken', () => {
  expect(run('{{/* a */}}{{ if .none }}{{/* b */}}{{ end }}').comments).toEqual(['a']);
});

it.each([
  ['a\n{{ .nme }}', 'invalid-input', /^a\.tpl:2: \{\{ \.nme \}\}/],
  ['a\n{{ if .name }}', 'invalid-input', /^a\.tpl:2:/],
  ['{{ "010" | int }}', 'invalid-input', /octal/],
  ['{{ "08" | add1 }}', 'invalid-input', /octal/],
  ['{{ fail "no disk" }}', 'invalid-input', /no disk/],
  ['{{ randAlpha 5 }}', 'invalid-input', /does not evaluate: .*randAlpha/],
  [`${'{{range until 10}}'.repeat(9)}${'{{end}}'.repeat(9)}`, 'invalid-input', /^a\.tpl.*200,000 steps/],
  ['{{ $x := 1 }}{{ range until 99 }}{{ $x = list $x $x }}{{ end }}', 'invalid-input', /200,000 steps/],
  ['{{ until 9999999999 }}', 'invalid-input', /200,000 steps/],
  ['{{ $x := "a" }}{{ range until 99 }}{{ $x = cat $x $x }}{{ end }}', 'invalid-input', /16 MiB/],
  ['{{ $x := "aa" }}{{ range until 9 }}{{ $x = replace "a" $x $x }}{{ end }}', 'invalid-input', /16 MiB/],
  ['{{ define "x" }}{{ template "x" }}{{ end }}{{ template "x" }}', 'invalid-input', /too deep/],
  ['{{ regexFind "(?U)a+" "aa" }}', 'invalid-input', /does not evaluate: the pattern/],
  [`{{ regexMatch "(a+)+b" "${'a'.repeat(60)}" }}`, 'invalid-input', /more than 2 seconds/],
])('%j is rejected with its position', (template, code, message) => {
  expect(() => run(template)).toThrow(expect.objectContaining({ code, message: expect.stringMatching(message) }));
});

it('limits the time of all function calls together', () => {
  let now = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (now += 1000));
  onTestFinished(() => clock.mockRestore());
  const loop = (count: number): string => `{{ range until ${count} }}{{ regexFind "a" "a" }}{{ end }}`;

  expect(() => run(loop(100))).toThrow(/a.tpl.*more than 10 seconds/);
  expect(run(loop(2)).text).toBe('aa');
});

it('does not quote a long action in its error', () => {
  expect(() => run(`{{ ${'('.repeat(20_000)} }}`)).toThrow(/^a\.tpl: \{\{ … \}\}: [^(]{1,80}$/);
});

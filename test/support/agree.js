// `node agree.js COMMAND`: runs a shell command on a terminal (util-linux' script), takes each proposal and answers each question with yes.
import { spawn } from 'node:child_process';

const command = `stty cols 100 rows 40; exec ${process.argv[2]}`;
const child = spawn('script', ['--quiet', '--return', '--command', command, '/dev/null'], {
  env: { ...process.env, TERM: 'xterm', NO_COLOR: '1', SHELL: '/bin/sh' },
  stdio: ['pipe', 'pipe', 'inherit'],
});
let screen = '';
let answered = 0;
child.stdout.setEncoding('utf8').on('data', (text) => {
  process.stdout.write(text);
  screen += text;
  const questions = screen.match(/◆ {2}|\[y\/N\]/g) ?? [];
  for (; answered < questions.length; answered += 1) child.stdin.write(questions[answered] === '[y/N]' ? 'y\r' : '\r');
});
child.on('close', (code) => process.exit(code ?? 1));

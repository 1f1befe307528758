// Reads an object from the current kubeconfig's cluster every so many milliseconds, over a new connection each time. Writes + for an answer
// within two seconds and - for none, in the order of the questions.
import { execFileSync } from 'node:child_process';
import { get } from 'node:https';

const config = JSON.parse(execFileSync('kubectl', ['config', 'view', '--raw', '--minify', '--output', 'json']));
const { cluster } = config.clusters[0];
const { user } = config.users[0];
const tls = {
  ca: Buffer.from(cluster['certificate-authority-data'], 'base64'),
  cert: Buffer.from(user['client-certificate-data'], 'base64'),
  key: Buffer.from(user['client-key-data'], 'base64'),
};

let written = Promise.resolve();
setInterval(() => {
  const answer = new Promise((resolve) => {
    const options = { ...tls, agent: false, signal: AbortSignal.timeout(2_000) };
    const request = get(`${cluster.server}/api/v1/namespaces/default`, options, (response) => {
      response.on('error', () => undefined).resume();
      resolve(response.statusCode === 200);
    });
    request.on('error', () => resolve(false));
  });
  written = written.then(async () => process.stdout.write((await answer) ? '+' : '-'));
}, Number(process.argv[2]));

/** An application that keeps files, links and a SQLite database on a PVC, as a user without privileges. Its pages are CGI scripts. */
import { stringify } from 'yaml';
import { WORKLOAD_PATH } from '../controllers/workload.ts';

const metadata = { name: 'notes', namespace: 'default' };
const labels = { app: 'notes' };

export const NOTES_PAGES = '/api/v1/namespaces/default/services/notes:8080/proxy/cgi-bin';

const PAGES = {
  add: `mkdir -p notes && head -c 300000 /dev/urandom >"notes/$name" && chmod 640 "notes/$name"
ln -sf "notes/$name" newest && ln -f "notes/$name" "notes/$name.link"
sqlite3 notes.db "insert into notes values ('$name')" && echo "added $name"`,
  remove: 'rm -f "$name"',
  sums: `find . -type f | sort | xargs sha256sum
find . -mindepth 1 ! -type d | sort | xargs stat -c '%N %u:%g %a %h'
find . -type d | sort | xargs stat -c '%n %u:%g %a'
sqlite3 notes.db 'pragma integrity_check; select * from notes'`,
};

const START = `sqlite3 /data/notes.db 'create table if not exists notes (name text)' && exec httpd -f -p 8080 -h /www`;

export function notesFiles(): Readonly<Record<string, string>> {
  const data = Object.fromEntries(
    Object.entries(PAGES).map(([name, script]) => [
      name,
      `#!/bin/sh\necho 'Content-Type: text/plain'\necho\ncd /data\nname=\${PATH_INFO#/}\n${script}\n`,
    ]),
  );
  const container = {
    name: 'web',
    image: 'notes',
    command: ['sh', '-c', START],
    readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 },
    volumeMounts: [
      { name: 'data', mountPath: '/data' },
      { name: 'pages', mountPath: '/www/cgi-bin' },
    ],
  };
  const spec = {
    terminationGracePeriodSeconds: 1,
    securityContext: { runAsUser: 1234, runAsGroup: 5678 },
    containers: [container],
    volumes: [
      { name: 'data', persistentVolumeClaim: { claimName: metadata.name } },
      { name: 'pages', configMap: { name: metadata.name, defaultMode: 0o755 } },
    ],
  };

  const objects = [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data },
    {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata,
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    },
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: { replicas: 1, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: labels, ports: [{ port: 8080 }] } },
  ];

  return { [`${WORKLOAD_PATH}/notes.yaml`]: objects.map((object) => stringify(object)).join('---\n') };
}

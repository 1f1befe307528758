/**
 * Takes the connections of the boot server first. A rack that is switched on asks for scripts above all, and Node's HTTP server needs twice as much time
 * around a script as the script itself: a plain question for one is answered here, and everything else goes on to that server.
 */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';

/** By the query of its URL. Throws where the HTTP server is to answer, and to say what went wrong. */
export type OpenQuestion = (query: string) => { ask(address: string): string };

/** A whole head without a body, as iPXE sends it. */
const QUESTION = /^GET \/ipxe\?([\x21-\x7e]*) HTTP\/1\.1\r\n(?:[^\r\n]+\r\n)+\r\n$/;
/** These ask for more than an answer on a connection that stays open. */
const SPECIAL = /\r\n(?:connection: *(?!keep-alive)|content-length:|transfer-encoding:|expect:|upgrade:)/i;

/** Longer ones are read anew each time: anybody could fill the memory with them. */
const LONGEST_KEPT = 1_024;
const MOST_KEPT = 16_384;

/** A question that is asked again and again, and the last answer to it. */
interface KnownQuestion {
  readonly opened: ReturnType<OpenQuestion>;
  script: string;
  bytes: Buffer;
  /** Of the date in it. */
  second: number;
}

/** Gives what ends its connections. */
export function answerScriptsFirst(server: Server, open: OpenQuestion): () => void {
  const sockets = new Set<Socket>();
  /** By the whole head: a machine always sends the same one. */
  const questions = new Map<string, KnownQuestion>();
  const read = (head: string): KnownQuestion | undefined => {
    const query = SPECIAL.test(head) ? undefined : QUESTION.exec(head)?.[1];
    if (query === undefined) return undefined;
    const question = { opened: open(query), script: '', bytes: Buffer.alloc(0), second: 0 };
    if (questions.size >= MOST_KEPT) questions.clear();
    if (head.length <= LONGEST_KEPT) questions.set(head, question);
    return question;
  };
  const answerTo = (head: string, address: string): Buffer | undefined => {
    try {
      const question = questions.get(head) ?? read(head);
      return question && answerBytes(question, question.opened.ask(address));
    } catch {
      return undefined;
    }
  };
  const others = server.listeners('connection');
  server.removeAllListeners('connection');
  server.on('connection', (socket: Socket) => {
    const address = plainAddress(socket.remoteAddress);
    const end = (): void => void socket.destroy();
    const forget = (): void => void sockets.delete(socket);
    const take = (bytes: Buffer): void => {
      const answer = answerTo(bytes.toString('latin1'), address);
      if (answer === undefined) return passOn(bytes);
      if (socket.write(answer)) return undefined;
      // It asks on and on, and does not read the answers.
      socket.pause();
      return void socket.once('drain', () => socket.resume());
    };
    /** From now on it is the HTTP server's, which has its own limits of time. */
    const passOn = (bytes: Buffer): void => {
      socket.off('data', take).off('timeout', end).off('error', end).off('close', forget);
      socket.setTimeout(0);
      socket.pause();
      forget();
      socket.unshift(bytes);
      for (const listener of others) listener.call(server, socket);
      socket.resume();
    };
    sockets.add(socket);
    socket.setTimeout(server.keepAliveTimeout);
    socket.on('data', take).on('timeout', end).on('error', end).on('close', forget);
  });
  return () => {
    for (const socket of sockets) socket.destroy();
  };
}

/** An IPv4 client of a socket that takes both is written as an IPv6 address. */
export function plainAddress(address = ''): string {
  return address.replace(/^::ffff:/, '');
}

const BEFORE_DATE = 'HTTP/1.1 200 OK\r\nDate: ';

/** The same bytes as long as the script is the same one: only the date in them is written anew. */
function answerBytes(question: KnownQuestion, script: string): Buffer {
  const second = Math.floor(Date.now() / 1_000);
  if (question.script !== script) {
    const head = `${BEFORE_DATE}${dateAt(second)}\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: ${Buffer.byteLength(script)}\r\n`;
    const bytes = Buffer.from(`${head}Cache-Control: no-store\r\nConnection: keep-alive\r\n\r\n${script}`);
    Object.assign(question, { script, bytes, second });
  } else if (question.second !== second) {
    question.bytes.write(dateAt(second), BEFORE_DATE.length, 'latin1');
    question.second = second;
  }
  return question.bytes;
}

let [date, dateOf] = ['', 0];

function dateAt(second: number): string {
  if (second !== dateOf) [date, dateOf] = [new Date(second * 1_000).toUTCString(), second];
  return date;
}

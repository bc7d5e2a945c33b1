// A connection of a computer that sleeps, and one that goes silent.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Connection, OPEN } from '../src/connection.js';

/** An open connection whose sockets never end by themselves, nor answer when they are closed. */
function stalled(t, options) {
  const line = dialling(t, options, OPEN);
  line.sockets[0].onopen();
  line.sockets[0].onmessage({ data: new ArrayBuffer(18) });
  return line;
}

/** A connection whose sockets begin in this state, and do nothing by themselves. */
function dialling(t, options, readyState = 0) {
  const [sockets, heard, real] = [[], [], globalThis.WebSocket];
  globalThis.WebSocket = class {
    number = sockets.push(this);
    readyState = readyState;
    constructor(url) {
      this.port = url.port;
    }
    close = t.mock.fn();
    send = t.mock.fn();
  };
  let now = 1;
  t.mock.method(Date, 'now', () => now);
  t.mock.timers.enable({ apis: ['setInterval', 'setTimeout'] });
  const note = (what) => (socket) => heard.push(`${what} ${socket.number}`);
  const connection = new Connection(['ws://127.0.0.1:1'], { opened: note('opened'), heard() {}, closed: note('closed') }, options);
  t.after(() => {
    connection.close();
    globalThis.WebSocket = real;
  });
  const wait = (seconds) => {
    for (let second = 0; second < seconds; second += 1) {
      now += 1000;
      t.mock.timers.tick(1000);
    }
  };
  /** The same while the pod says something now and then, on the newest socket. */
  const talk = (seconds) => {
    for (let second = 0; second < seconds; second += 25) {
      wait(25);
      sockets.at(-1).onmessage({ data: new ArrayBuffer(18) });
    }
  };
  return { connection, heard, sockets, talk, wait, sleep: (seconds) => (now += seconds * 1000) };
}

test('a quiet connection is kept while the clock runs', (t) => {
  const { heard, sockets, talk } = stalled(t);
  talk(600);
  assert.deepEqual([sockets.length, heard], [1, ['opened 1']]);
});

test('one short connection after a good one leaves hope, and a second does not', (t) => {
  const { connection, sockets, talk, wait } = stalled(t);
  talk(25);
  const hopes = [1, 2, 3].map(() => {
    sockets.at(-1).onclose({ code: 1000 });
    const { isHopeful } = connection;
    wait(1);
    sockets.at(-1).onopen();
    return isHopeful;
  });
  assert.deepEqual(hopes, [true, true, false]);
});

test('an address at which somebody else answers and hangs up keeps no other from being tried', (t) => {
  const { connection, sockets, wait } = stalled(t);
  connection.add('ws://127.0.0.1:2');
  for (let n = 0; n < 4; n += 1) {
    sockets.at(-1).onclose({ code: 1000 });
    wait(1);
    sockets.at(-1).onopen();
  }
  assert.deepEqual(sockets.map(({ port }) => port), ['1', '1', '1', '1', '2']);
});

test('an address that opens and says nothing keeps no other from being tried', (t) => {
  const { connection, sockets, wait } = dialling(t, undefined, OPEN);
  connection.add('ws://127.0.0.1:2');
  sockets[0].onopen();
  wait(37);
  assert.deepEqual(sockets.map(({ port }) => port), ['1', '2']);
});

test('short connections that carry much are followed at once by the next', (t) => {
  const { sockets, wait } = stalled(t);
  for (let n = 1; n <= 10; n += 1) {
    assert.equal(sockets.length, n);
    sockets.at(-1).onmessage({ data: new ArrayBuffer(100_000) });
    sockets.at(-1).onclose({ code: 1006 });
    wait(1);
    sockets.at(-1).onopen();
  }
});

test('a connection on which nothing comes for a minute is given up, and sooner one that never opens', (t) => {
  const { heard, sockets, wait } = stalled(t);
  wait(70);
  assert.deepEqual([sockets.length, heard], [2, ['opened 1', 'closed 1']]);
  sockets[1].readyState = 0;
  wait(20);
  assert.deepEqual([sockets.length, heard], [3, ['opened 1', 'closed 1', 'closed 2']]);
});

test('a silent address keeps the next one waiting for moments, and a slow one has time at its second try', (t) => {
  const { connection, sockets, wait } = dialling(t);
  const ports = () => sockets.map(({ port }) => port).join();
  connection.add('ws://127.0.0.1:2');
  wait(4);
  assert.equal(ports(), '1,2');
  sockets[1].onclose({ code: 1006 });
  wait(5);
  assert.deepEqual([ports(), connection.isHopeful], ['1,2,1', true]);
  wait(10);
  assert.equal(ports(), '1,2,1');
});

test('an address that is slow costs no hope, and is not hurried once that is known', (t) => {
  const { connection, sockets, talk, wait } = dialling(t);
  connection.add('ws://127.0.0.1:2');
  wait(12);
  assert.deepEqual([sockets.length, connection.isHopeful], [3, true]);
  sockets[2].readyState = OPEN;
  sockets[2].onopen();
  talk(25);
  sockets[2].onclose({ code: 1006 });
  wait(6);
  assert.deepEqual(sockets.map(({ port }) => port), ['1', '2', '1', '1']);
});

test('neither the only address is hurried nor one that has answered', (t) => {
  const { connection, sockets, wait } = dialling(t);
  wait(10);
  assert.equal(sockets.length, 1);
  connection.add('ws://127.0.0.1:2');
  sockets[0].onclose({ code: 1006 });
  wait(1);
  sockets[1].readyState = OPEN;
  sockets[1].onopen();
  wait(10);
  assert.equal(sockets.length, 2);
});

test('who only listens says now and then that it does', (t) => {
  const { sockets, wait } = stalled(t);
  for (let part = 0; part < 20; part += 1) {
    wait(3);
    sockets[0].onmessage({ data: new ArrayBuffer(65_535) });
  }
  assert.deepEqual(sockets[0].send.mock.calls.map((call) => call.arguments[0]), ['', '', '', '', '']);
});

test('after a sleep the old socket counts as closed at once, and one new one is opened', (t) => {
  const { heard, sleep, sockets, talk, wait } = stalled(t);
  sleep(600);
  wait(5);
  assert.equal(sockets[0].close.mock.callCount(), 1);
  assert.deepEqual(heard, ['opened 1', 'closed 1']);
  sockets[1].onopen();
  sockets[0].onclose({ code: 1006 });
  talk(600);
  assert.deepEqual([sockets.length, heard], [2, ['opened 1', 'closed 1', 'opened 2']]);
});

test('a hidden page whose timers come once a minute keeps its connection, until it has slept', (t) => {
  const { sleep, sockets, wait } = stalled(t);
  const hearAfter = (seconds) => {
    sleep(seconds);
    sockets[0].onmessage({ data: new ArrayBuffer(18) });
  };
  for (let minute = 0; minute < 3; minute += 1) {
    [25, 25].forEach(hearAfter);
    wait(5);
  }
  assert.equal(sockets.length, 1);
  // What came before the sleep may be read after it.
  hearAfter(600);
  wait(5);
  assert.equal(sockets.length, 2);
});

test('a connection to the own computer outlasts a sleep, and what is under way with it', (t) => {
  const { heard, sleep, wait } = stalled(t, { path: '/v1/socket' });
  sleep(60);
  wait(5);
  assert.deepEqual(heard, ['opened 1']);
});

// orders.js [URL...] - an order service that survives failed nodes.
//
// It answers one line for each line of its input:
//   create ID ITEM   records the order once, if repeated within 270 s
//   ship ID          ships it once, however many services try
//   settings         prints its mirror of the keys `setting:*`
'use strict';
const { randomUUID } = require('crypto');
const { createInterface } = require('readline');
const { setTimeout: sleep } = require('timers/promises');
const { createClient, ErrorReply } = require('redis');

const urls = process.argv[2] ? process.argv.slice(2) : ['redis://127.0.0.1:7412'];
const PREFIX = 'setting:';
const RETRY_MS = 240_000; // the cluster remembers an ID for 270 s

/** @type {(error: Error) => boolean} */
const mayPass = (error) => !(error instanceof ErrorReply) ||
  /^(CLUSTERDOWN|LOADING|TRYAGAIN|UNKNOWN) /.test(error.message);

/** Uses one node until it fails, and then the next. */
class Store {
  #client;
  #next = 0;

  async #connect() {
    const url = urls[this.#next++ % urls.length];
    this.#client = createClient({ url, RESP: 3, socket: {
      reconnectStrategy: false, connectTimeout: 3000, socketTimeout: 3000 } });
    await this.#client.on('error', () => {}).connect(); // the command fails too
  }

  /**
   * Sends a command, or several as a MULTI. It must be safe to repeat.
   * @param {...string[]} commands
   */
  async send(...commands) {
    for (const giveUp = performance.now() + RETRY_MS; ; await sleep(100)) {
      try {
        if (!this.#client?.isOpen) await this.#connect();
        if (commands.length === 1) return await this.#client.sendCommand(commands[0]);
        const multi = this.#client.multi();
        for (const command of commands) multi.addCommand(command);
        return await multi.exec();
      } catch (error) {
        if (!mayPass(error) || performance.now() > giveUp) throw error;
        if (this.#client.isOpen) this.#client.destroy();
      }
    }
  }
}

/** @type {(changes: {key: string, value?: string}[], to: Map<string, string>) => void} */
function apply(changes, to) {
  for (const { key, value } of changes) {
    if (value === undefined) to.delete(key.slice(PREFIX.length));
    else to.set(key.slice(PREFIX.length), value);
  }
}

/** Keeps `values` equal to the settings. */
class Mirror {
  #store = new Store();
  #position = '';
  values = new Map();

  async scan() {
    const values = new Map();
    let cursor, keys;
    do {
      [cursor, this.#position, keys] = await this.#store.send(
        ['COAT.SCAN', PREFIX, ...(cursor ? ['CURSOR', cursor] : [])]);
      apply(keys, values);
    } while (cursor);
    this.values = values;
  }

  async follow() {
    for (let changes; ;) {
      try {
        [this.#position, changes] = await this.#store.send(
          ['COAT.CHANGES', PREFIX, this.#position, 'BLOCK', '1000']);
        apply(changes, this.values);
      } catch (error) {
        if (!/^COMPACTED /.test(error.message)) throw error; // we were away too long
        await this.scan();
      }
    }
  }
}

const store = new Store(), mirror = new Mirror();

/** @type {(order: string, item: string) => Promise<string>} */
async function create(order, item) {
  try {
    await store.send(['COAT.ONCE', `create:${order}`], ['RPUSH', 'orders', order],
      ['HSET', `order:${order}`, 'item', item, 'state', 'new']);
  } catch (error) {
    if (error.message.startsWith('REUSED ')) return `order ${order} has another item`;
    throw error;
  }
  return `created ${order}`;
}

/** @type {(order: string, token: string) => Promise<void>} */
async function shipWithLock(order, token) {
  const key = `order:${order}`, carrier = mirror.values.get('carrier') ?? 'post';
  // Present the token before reading, so that no earlier holder can write.
  await store.send(['COAT.FENCE', token, 'HSET', key, 'token', token]);
  if (await store.send(['HGET', key, 'state']) !== 'new') return;
  await store.send(['COAT.ONCE', randomUUID()], ['COAT.FENCE', token],
    ['HSET', key, 'state', 'shipped'], ['RPUSH', `parcels:${order}`, carrier]);
}

/** @type {(order: string) => Promise<string>} */
async function ship(order) {
  const lock = `lock:${order}`;
  while (await store.send(['EXISTS', `order:${order}`])) {
    try {
      const token = await store.send(
        ['COAT.ONCE', randomUUID(), 'COAT.LOCK', lock, '3000', 'WAIT', '2000']);
      if (!token) continue;
      await shipWithLock(order, token);
      await store.send(['COAT.UNLOCK', lock, token]);
      return `shipped ${order}`;
    } catch (error) {
      if (!/^(FENCED|LOST) /.test(error.message)) throw error; // our lock has expired
    }
  }
  return `no order ${order}`;
}

async function main() {
  await mirror.scan();
  mirror.follow();
  for await (const line of createInterface(process.stdin)) {
    const [verb, order, item] = line.trim().split(/\s+/);
    if (verb === 'create' && item) console.log(await create(order, item));
    else if (verb === 'ship' && order) console.log(await ship(order));
    else if (verb === 'settings') console.log(JSON.stringify(Object.fromEntries(mirror.values)));
    else console.log('expected create ID ITEM, ship ID or settings');
  }
  process.stdout.write('', () => process.exit());
}

main();

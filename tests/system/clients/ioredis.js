// ioredis.js - ioredis, unmodified, against the Redis door: alone, and Cluster.
'use strict';
const assert = require('assert');
const Redis = require('ioredis');

const port = Number(process.argv[2]);
const seedPort = Number(process.argv[3] ?? port); // for cluster clients

async function everyday(r) {
  assert.strictEqual(await r.set('io', 'v', 'EX', 100), 'OK');
  assert.strictEqual(await r.get('io'), 'v');
  const left = await r.ttl('io'); // time goes by on a busy machine
  assert(left > 50 && left <= 100, left);
  assert.strictEqual(await r.set('io', 'w', 'NX'), null);
  assert.strictEqual(await r.incrby('io:n', 5), 5);
  assert.strictEqual(await r.incrbyfloat('io:f', 0.5), '0.5');
  assert.strictEqual(await r.get('none'), null);
  await assert.rejects(r.incr('io'), /value is not an integer/);
  await assert.rejects(r.call('NONSENSE'), /unknown command 'NONSENSE'/);
  const bytes = Buffer.from([0, 255, 13, 10]);
  await r.set('io:b', bytes);
  assert.deepStrictEqual(await r.getBuffer('io:b'), bytes);
  const many = await Promise.all(
    Array.from({ length: 500 }, (_, i) => r.set(`io${i}`, i)));
  assert(many.every((x) => x === 'OK'));
  const got = await Promise.all(
    Array.from({ length: 500 }, (_, i) => r.get(`io${i}`)));
  got.forEach((x, i) => assert.strictEqual(x, String(i)));
  assert.strictEqual(await r.del('io:n', 'io:n'), 1);
  await types(r);
}

async function types(r) {
  assert.deepStrictEqual(
    await r.multi().hset('{t}h', { a: 1 }).zadd('{t}z', 1.5, 'ann')
      .sadd('{t}s', 'x').hgetall('{t}h').exec(),
    [[null, 1], [null, 1], [null, 1], [null, { a: '1' }]]);
  assert.deepStrictEqual(await r.zpopmax('{t}z'), ['ann', '1.5']);
  const other = r.duplicate();
  const popped = other.brpop('{t}l', 0);
  await r.lpush('{t}l', 'job');
  assert.deepStrictEqual(await popped, ['{t}l', 'job']);
  const heard = new Promise((done) => other.on('message', (_, m) => done(m)));
  await other.subscribe('news');
  await r.publish('news', 'hello');
  assert.strictEqual(await heard, 'hello');
  other.disconnect();
  assert.strictEqual(await r.del('{t}h', '{t}s'), 2);
}

async function alone() {
  const r = new Redis({ port, connectionName: 'test' });
  await everyday(r);
  assert.deepStrictEqual(await r.mget('io1', 'none', 'io2'), ['1', null, '2']);
  const p = r.pipeline();
  for (let i = 0; i < 100; i++) p.set('io:p', i).get('io:p');
  (await p.exec()).forEach(([error, x], i) => {
    assert.strictEqual(error, null);
    assert.strictEqual(x, i % 2 ? String((i - 1) / 2) : 'OK');
  });
  const keys = new Set();
  for await (const page of r.scanStream({ match: 'io1*', count: 20 }))
    page.forEach((k) => keys.add(k));
  assert.strictEqual(keys.size, 111);
  assert.strictEqual(await r.client('GETNAME'), 'test');
  const cache = new Redis({ port, db: 2 });
  assert.strictEqual(await cache.set('page', 'x'), 'OK');
  await cache.flushdb();
  assert.strictEqual(await cache.dbsize(), 0);
  await cache.quit();
  assert.strictEqual(await r.get('io1'), '1');
  await r.flushall();
  assert.strictEqual(await r.dbsize(), 0);
  await r.quit();
}

async function cluster() {
  const r = new Redis.Cluster([{ host: '127.0.0.1', port: seedPort }],
    { slotsRefreshTimeout: 30000 });
  await new Promise((done, fail) => {
    r.once('ready', done);
    r.once('error', fail);
  });
  assert.strictEqual(r.nodes('all').length, 3);
  for (let i = 0; i < 18; i++) {
    const key = `once${i % 9}`;
    assert.strictEqual(await r.call('COAT.ONCE', `io-${key}`, 'INCR', key), 1);
  }
  await everyday(r);
  await r.flushall();
  await r.quit();
}

// It starts at an ordinary port, and is sent to the cluster ports.
async function countsOnce() {
  const r = new Redis.Cluster([{ host: '127.0.0.1', port: seedPort }],
    { slotsRefreshTimeout: 30000 });
  await Promise.all(Array.from({ length: 90 }, (_, i) => r.set(`io${i}`, i)));
  const nodes = r.nodes('master');
  const sizes = await Promise.all(nodes.map((n) => n.dbsize()));
  assert.strictEqual(sizes.reduce((a, b) => a + b), 90);
  const keys = await Promise.all(nodes.map((n) => n.keys('*')));
  assert.strictEqual(new Set(keys.flat()).size, 90);
  console.log(`${keys.flat().length - 90} repeated keys`);
  await r.flushall();
  await r.quit();
}

alone().then(cluster).then(countsOnce).then(
  () => console.log('ioredis: ok'),
  (error) => {
    console.error(error);
    process.exit(1);
  });

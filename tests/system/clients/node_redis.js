// node_redis.js - the npm package redis, unmodified, against the Redis door:
// alone in RESP2 and RESP3, with its client-side cache, and as a cluster.
'use strict';
const assert = require('assert');
const { createClient, createCluster } = require('redis');

const port = Number(process.argv[2]);
const seedPort = Number(process.argv[3] ?? port); // for cluster clients
const url = `redis://127.0.0.1:${port}`;

async function everyday(r) {
  assert.strictEqual(await r.set('nr', 'v', { EX: 100 }), 'OK');
  assert.strictEqual(await r.get('nr'), 'v');
  const left = await r.ttl('nr'); // time goes by on a busy machine
  assert(left > 50 && left <= 100, left);
  assert.strictEqual(await r.set('nr', 'w', { NX: true }), null);
  assert.strictEqual(await r.incrBy('nr:n', 5), 5);
  assert.strictEqual(await r.get('none'), null);
  await assert.rejects(r.incr('nr'), /value is not an integer/);
  const many = await Promise.all(
    Array.from({ length: 500 }, (_, i) => r.set(`nr${i}`, String(i))));
  assert(many.every((x) => x === 'OK'));
  const got = await Promise.all(
    Array.from({ length: 500 }, (_, i) => r.get(`nr${i}`)));
  got.forEach((x, i) => assert.strictEqual(x, String(i)));
  assert.strictEqual(await r.del('nr:n'), 1);
  await types(r);
}

async function types(r) {
  assert.deepStrictEqual(
    await r.multi().hSet('{t}h', { a: '1' }).rPush('{t}l', 'job')
      .zAdd('{t}z', { score: 1.5, value: 'ann' }).sAdd('{t}s', 'x').exec(),
    [1, 1, 1, 1]);
  assert.deepStrictEqual({ ...await r.hGetAll('{t}h') }, { a: '1' });
  assert.deepStrictEqual(await r.sMembers('{t}s'), ['x']);
  assert.deepStrictEqual(await r.zRangeWithScores('{t}z', 0, -1),
    [{ value: 'ann', score: 1.5 }]);
  assert.deepStrictEqual(await r.blPop('{t}l', 0),
    { key: '{t}l', element: 'job' });
  const other = await r.duplicate().connect();
  let hear;
  const heard = new Promise((done) => { hear = done; });
  await other.sSubscribe('news', hear);
  await r.sPublish('news', 'hello');
  assert.strictEqual(await heard, 'hello');
  other.destroy();
  assert.strictEqual(await r.del(['{t}h', '{t}s', '{t}z']), 3);
}

async function alone(RESP) {
  const r = createClient({ url, RESP, name: 'test' });
  await r.connect();
  await everyday(r);
  assert.deepStrictEqual(await r.mGet(['nr1', 'none', 'nr2']),
    ['1', null, '2']);
  await assert.rejects(r.sendCommand(['NONSENSE']), /unknown command/);
  assert.strictEqual(await r.clientGetName(), 'test');
  const keys = new Set();
  for await (const k of r.scanIterator({ MATCH: 'nr1*', COUNT: 20 }))
    [].concat(k).forEach((x) => keys.add(x));
  assert.strictEqual(keys.size, 111);
  assert.strictEqual((await r.configGet('save')).save, '');
  const cache = createClient({ url, RESP, database: 3 });
  await cache.connect();
  assert.strictEqual(await cache.set('page', 'x'), 'OK');
  await cache.flushDb();
  assert.strictEqual(await cache.dbSize(), 0);
  await cache.quit();
  assert.strictEqual(await r.get('nr1'), '1');
  await r.flushAll();
  assert.strictEqual(await r.dbSize(), 0);
  await r.quit();
}

async function cluster() {
  const rootNodes = [{ url: `redis://127.0.0.1:${seedPort}` }];
  const r = createCluster({ rootNodes });
  await r.connect();
  assert(r.masters.length > 1);
  for (let i = 0; i < 18; i++) {
    const key = `nr:once${i % 9}`;
    const words = ['COAT.ONCE', key, 'INCR', key];
    assert.strictEqual(await r.sendCommand(key, false, words), 1);
    const replies = await r.multi().incr(key)
      .addCommand(key, false, ['COAT.ONCE', `multi-${key}`]).exec();
    assert.deepStrictEqual(replies, [2, 'OK']);
  }
  await everyday(r);
  await r.quit();
}

async function cached() {
  const r = await createClient({ url, RESP: 3, clientSideCache: {} }).connect();
  const writer = await createClient({ url }).connect();
  for (const value of ['old', 'new']) {
    await writer.set('page', value);
    while (await r.get('page') !== value)
      await r.ping();
  }
  const hits = r.clientSideCache.stats().hitCount;
  while (r.clientSideCache.stats().hitCount === hits)
    assert.strictEqual(await r.get('page'), 'new');
  await r.set('page', 'own');
  assert.strictEqual(await r.get('page'), 'own');
  await r.del('page');
  await Promise.all([r.quit(), writer.quit()]);
}

alone(2).then(() => alone(3)).then(cached).then(cluster).then(
  () => console.log('node-redis: ok'),
  (error) => {
    console.error(error);
    process.exit(1);
  });

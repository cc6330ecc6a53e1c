// bullmq.js - BullMQ, unmodified: jobs, priorities, delays, retries, events.
// Then a job for each line of input.
'use strict';
const assert = require('assert');
const readline = require('readline');
const { FlowProducer, Queue, QueueEvents, Worker } = require('bullmq');
const Redis = require('ioredis');

const connection = { url: process.env.URL };

async function main() {
  const queue = new Queue('mail', { connection });
  const events = new QueueEvents('mail', { connection, lastEventId: '0' });
  const flows = new FlowProducer({ connection });
  const redis = new Redis(connection.url);
  const order = [];
  const jobs = [
    await queue.add('late', { n: 1 }, { delay: 300 }),
    await queue.add('low', { n: 2 }, { priority: 9 }),
    await queue.add('high', { n: 3 }, { priority: 1 }),
    await queue.add('shaky', { n: 4 }, { attempts: 3, backoff: 50 }),
    ...await queue.addBulk(Array.from(
      { length: 200 }, (_, n) => ({ name: 'bulk', data: { n } }))),
    (await flows.add({ name: 'parent', queueName: 'mail', data: { n: 5 },
      children: [{ name: 'child', queueName: 'mail', data: { n: 6 } }] })).job,
  ];
  const worker = new Worker('mail', async (job) => {
    order.push(job.name);
    if (job.name === 'note') await redis.rpush('done', job.data.line);
    if (job.name === 'shaky' && job.attemptsMade < 2) throw new Error('again');
    return job.data.n * 2;
  }, { connection, concurrency: 8 });
  for (const each of [worker, events, queue])
    each.on('error', (error) => { throw error; });

  for (const job of jobs)
    assert.strictEqual(await job.waitUntilFinished(events), job.data.n * 2);
  assert(order.indexOf('high') < order.indexOf('low'));
  assert(order.indexOf('child') < order.indexOf('parent'));
  assert.strictEqual(order.filter((name) => name === 'shaky').length, 3);
  assert.strictEqual(order.length, 208);
  // Add a job while the worker is blocked on the empty queue.
  const last = await queue.add('last', { n: 7 });
  assert.strictEqual(await last.waitUntilFinished(events), 14);
  const notes = [];
  for await (const line of readline.createInterface({ input: process.stdin }))
    notes.push(await queue.add('note', { line, n: 0 }));
  for (const job of notes) await job.waitUntilFinished(events);
  assert.strictEqual((await queue.getJobCounts()).completed,
    207 + notes.length);
  await worker.close();
  await queue.obliterate();
  assert.strictEqual((await queue.getJobCounts()).completed, 0);
  await Promise.all(
    [queue.close(), events.close(), flows.close(), redis.quit()]);
  console.log('bullmq: ok');
}

main();

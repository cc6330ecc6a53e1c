// bullmq_rate.js - jobs a second that BullMQ adds and completes.
//
// usage: node bullmq_rate.js QUEUE WORKERS URL...
// The workers take the URLs in turn. Prints "rate=N" four times a second.
'use strict';
const { Queue, Worker } = require('bullmq');

const [name, workers, ...urls] = process.argv.slice(2);
const BATCH = 100;
const queue = new Queue(name, { connection: { url: urls[0] } });
let completed = 0;

function fail(error) {
  console.log(error.message);
  process.exit(1);
}

function add() {
  queue.addBulk(Array.from({ length: BATCH }, (_, n) => (
    { name: 'job', data: { n }, opts: { removeOnComplete: true } })))
    .catch(fail);
}

async function main() {
  const all = Array.from({ length: Number(workers) }, (_, i) => new Worker(
    name, async () => {}, { connection: { url: urls[i % urls.length] } })
    .on('completed', () => { if (++completed % BATCH === 0) add(); })
    .on('failed', (job, error) => fail(error))
    .on('error', fail));
  await Promise.all(all.map((worker) => worker.waitUntilReady()));
  for (let i = 0; i < 4; i++) add(); // so that the queue is never empty
  let [before, then] = [0, performance.now()];
  setInterval(() => {
    const now = performance.now();
    const rate = (completed - before) * 1000 / (now - then);
    console.log(`rate=${rate.toFixed()}`);
    [before, then] = [completed, now];
  }, 250);
}

main().catch(fail);

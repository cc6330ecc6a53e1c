// job_queue.js [URL] - a job stays in its worker's own list until it is done,
// and goes back to the queue when that worker's heartbeat has expired.
'use strict';
const { setTimeout: sleep } = require('timers/promises');
const Redis = require('ioredis');

const url = process.argv[2] ?? 'redis://127.0.0.1:7412';
const beat = (r, worker) => r.set(`alive:${worker}`, 1, 'PX', 1000);

async function take(r, worker) {
  await beat(r, worker);
  await r.sadd('workers', worker);
  return r.blmove('jobs', `taken:${worker}`, 'LEFT', 'RIGHT', 0.2);
}

const finish = (r, worker, job) =>
  r.multi().lrem(`taken:${worker}`, 1, job).sadd('done', job).exec();

async function rescue(r) {
  for (const worker of await r.smembers('workers')) {
    if (await r.exists(`alive:${worker}`)) continue;
    let job;
    while ((job = await r.lmove(`taken:${worker}`, 'jobs', 'RIGHT', 'LEFT')))
      console.log(`${job} is taken back from ${worker}`);
  }
}

async function main() {
  const [boss, ann, bob] = [new Redis(url), new Redis(url), new Redis(url)];
  await boss.del('jobs', 'done', 'workers', 'taken:ann', 'taken:bob');
  await boss.rpush('jobs', 'job1', 'job2', 'job3');

  console.log(`ann takes ${await take(ann, 'ann')} and dies`);
  ann.disconnect();

  while (await boss.scard('done') < 3) {
    const job = await take(bob, 'bob');
    if (job) await finish(bob, 'bob', job);
    else await sleep(100).then(() => rescue(boss));
  }
  console.log('done:', ...(await boss.smembers('done')).sort());
  await Promise.all([boss.quit(), bob.quit()]);
}

main();

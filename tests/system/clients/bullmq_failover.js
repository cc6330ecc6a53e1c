// bullmq_failover.js [work] - BullMQ's side of ../applications.py.
'use strict';
const fs = require('fs');
const readline = require('readline');
const { Queue, Worker } = require('bullmq');

const connection = { url: process.env.SETUP };

function work() {
  const record = async (job) =>
    fs.appendFileSync(process.env.TARGET, `${job.data.line}\n`);
  // Retry soon if a job's reply was lost, however often that happens.
  new Worker('jobs', record, { connection, lockDuration: 3000,
    stalledInterval: 1000, maxStalledCount: 1000, runRetryDelay: 500 })
    .on('error', console.error);
}

async function enqueue() {
  const queue = new Queue('jobs', { connection }).on('error', console.error);
  for await (const line of readline.createInterface(process.stdin)) {
    try {
      await queue.add('record', { line }, { removeOnComplete: true });
      console.log('ok');
    } catch (error) {
      console.error(error);
      console.log('failed');
    }
  }
}

if (process.argv[2] === 'work') work();
else enqueue();

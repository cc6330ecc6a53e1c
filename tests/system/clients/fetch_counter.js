// fetch_counter.js URL - increments a counter with fetch, 16 requests at a
// time, until standard input ends. Prints the values that were returned.
"use strict";
const assert = require("node:assert/strict");

const url = `${process.argv[2]}?timeout_ms=60000`;
const values = [];
let running = true;

async function increment() {
  while (running) {
    const response = await fetch(`${url}&incr=1`, { method: "POST" });
    const text = await response.text();
    assert.equal(response.status, 200, text);
    values.push(Number(text));
  }
}

async function main() {
  process.stdin.on("end", () => (running = false)).resume();
  const body = new Blob(["0"]).stream(); // sent in chunks
  const stored = await fetch(url, { method: "PUT", body, duplex: "half" });
  assert.equal(stored.status, 204);
  await Promise.all(Array.from({ length: 16 }, increment));
  console.log(JSON.stringify(values));
}

main();

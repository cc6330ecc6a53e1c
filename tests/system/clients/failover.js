// failover.js - drives ioredis and node-redis for ../applications.py.
const readline = require("readline");

async function main() {
  const AsyncFunction = main.constructor;
  const example = AsyncFunction("require", `${process.env.SETUP}
    return [client, typeof reader === "undefined" ? null : reader]`);
  const [client, reader] = await example(require);
  const push = (client.rpush ?? client.rPush).bind(client);

  for await (const line of readline.createInterface(process.stdin)) {
    try {
      const length = await push(process.env.TARGET, line);
      if (reader && await (reader.llen ?? reader.lLen)
        .call(reader, process.env.TARGET) < length) {
        console.error("a stale read");
        process.exit(1);
      }
      console.log("ok");
    } catch (error) {
      console.error(error);
      console.log("failed");
    }
  }
}

main();

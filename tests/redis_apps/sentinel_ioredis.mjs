// Sets new keys through the Sentinels in SENTINELS, and prints each acknowledged one.
import { setTimeout } from "node:timers/promises";
import Redis from "ioredis";

const sentinels = process.env.SENTINELS.split(" ")
  .map((each) => each.split(":"))
  .map(([host, port]) => ({ host, port: Number(port) }));
const client = new Redis({ sentinels, name: "mymaster", socketTimeout: 3000, sentinelCommandTimeout: 1500 });
client.on("error", () => {});
for (let number = 0; ; number++) {
  await setTimeout(20);
  await client.set(`js:${number}`, 1).then(
    () => console.log(`js:${number}`),
    (error) => console.log("!", error.message),
  );
}

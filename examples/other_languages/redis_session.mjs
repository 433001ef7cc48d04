// Stores a web session. REDIS_URL is a URL such as redis://127.0.0.1:6379.
import { RedisStore } from "connect-redis";
import { createClient } from "redis";

const client = await createClient({ url: process.env.REDIS_URL }).connect();
const store = new RedisStore({ client }); // for express-session
await store.set("id", { cookie: { maxAge: 60000 }, user: "ann" });
console.log((await store.get("id")).user, await store.length());
await client.quit();

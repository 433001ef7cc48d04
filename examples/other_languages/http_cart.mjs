// Merges the siblings of a cart and adds an item. API is a URL such as http://127.0.0.1:7480/v1.
const url = `${process.env.API}/buckets/carts/keys/bob`;
const found = await fetch(url);
const values = found.status === 409 ? (await found.json()).siblings.map((it) => it.value)
  : found.ok ? [await found.text()] : [];
const cart = [...new Set([...values.flatMap((it) => it.split(",")), "milk"])].join(",");
const headers = { "DynaKV-Context": found.headers.get("DynaKV-Context") };
const written = await fetch(url, { method: "PUT", headers, body: cart });
console.log(written.ok ? cart : await written.text());

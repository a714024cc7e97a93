// Questions to the gateway. An error has its sentence.
import { sentence } from "./format.js";

async function ask(method, address, options = {}) {
  let reply;
  try {
    reply = await fetch(address, { method, ...options });
  } catch {
    throw new Error("The gateway does not answer. Start it again, and this page goes on by itself.");
  }
  if (reply.ok) return reply;
  const answer = await reply.json().catch(() => ({}));
  throw Object.assign(new Error(sentence(answer.error ?? `The gateway answered ${reply.status}`)), { status: reply.status });
}

const json = async (reply) => (await reply).json();

export const get = (address) => json(ask("GET", address));
export const post = (address, body) =>
  json(ask("POST", address, body && { body: JSON.stringify(body), headers: { "Content-Type": "application/json" } }));
export const remove = (address) => ask("DELETE", address);
export const makeFolder = (address) => ask("MKCOL", address);
export const move = (address, to) => ask("MOVE", address, { headers: { Destination: to, Overwrite: "F" } });

const PATIENCE_MS = 400;
const ADDRESSES_KEPT = 16;
const asked = new Map();

/** As get(), for what a page can do without: if the answer is slow, the last one. Undefined after an error. */
export async function lately(address) {
  const known = asked.get(address) ?? {};
  asked.delete(address);
  asked.set(address, known);
  if (asked.size > ADDRESSES_KEPT) asked.delete(asked.keys().next().value);
  known.question ??= get(address).catch(() => undefined).then((answer) => Object.assign(known, { answer, question: null }));
  await Promise.race([known.question, new Promise((resolve) => setTimeout(resolve, PATIENCE_MS))]);
  return known.answer;
}

// A name has any bytes. One that belongs to no character of UTF-8 is a lone surrogate here, as in Python, so that the
// name still leads to its file.
const STRAY = /([\udc80-\udcff])/u;

export const encode = (name) => name.split(STRAY).map((part, i) =>
  i % 2 === 1 ? `%${(part.charCodeAt(0) - 0xdc00).toString(16)}` : encodeURIComponent(part)).join("");

/** The address of a path: ["docs", "a b"] -> "/fs/docs/a%20b". */
export const addressOf = (path, prefix = "/fs") => prefix + path.map((name) => `/${encode(name)}`).join("");

function decodeFirst(bytes) {
  // A character has up to four bytes, and each is "%" with two digits.
  for (let size = 12; size > 0; size -= 3) {
    try {
      return [decodeURIComponent(bytes.slice(0, size)), size];
    } catch {
      // Fewer, perhaps.
    }
  }
  return [String.fromCharCode(0xdc00 + parseInt(bytes.slice(1, 3), 16)), 3];
}

/** A name in an address: "a%20b" -> "a b". */
export const nameIn = (part) => part.replace(/(%[0-9a-f]{2})+/gi, (bytes) => {
  let name = "";
  while (bytes) {
    const [text, size] = decodeFirst(bytes);
    name += text;
    bytes = bytes.slice(size);
  }
  return name;
});

/** Puts a file there; `onProgress` hears how much of it has gone, from 0 to 1. */
export function upload(address, file, onProgress) {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    request.open("PUT", address);
    request.upload.onprogress = (event) => onProgress(event.loaded / Math.max(event.total, 1));
    request.onerror = () => reject(new Error("The connection broke. Nothing was changed."));
    request.onload = () => {
      if (request.status < 300) return resolve();
      let reason = `The gateway answered ${request.status}`;
      try {
        reason = JSON.parse(request.response).error;
      } catch {
        // It was no answer of the gateway's own.
      }
      reject(new Error(sentence(reason)));
    };
    request.send(file);
  });
}

// KafkaJS's program in the client matrix. ../README.md describes its commands.
"use strict";

const { randomUUID } = require("node:crypto");
const readline = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const { Kafka } = require("kafkajs");

/** The wait after a failed call, so that a call that fails at once does not spin. */
const pauseMillis = 250;

const [bootstrap, ...named] = process.argv.slice(2);
const options = new Map(named.map((option) => /** @type {[string, string]} */ (option.split("="))));
const kafka = new Kafka({
  brokers: bootstrap.split(","),
  // The default logger writes to standard output.
  logCreator: () => (entry) => console.error(entry.label, entry.namespace, JSON.stringify(entry.log)),
});

/** @type {import("kafkajs").Producer | undefined} */
let producer;
/** @type {import("kafkajs").Transaction | undefined} */
let transaction;
/** @type {Set<Promise<unknown>>} */
const inFlight = new Set();
/** @type {Array<() => Promise<void>>} Each closes one consumer. */
const closers = [];

/** @param {unknown[]} words */
function say(...words) {
  console.log(words.map(String).join(" ").replace(/\s+/g, " ").trim());
}

/** @param {unknown} failure */
function report(failure) {
  say("error", failure);
}

async function open() {
  if (!producer) {
    const transactionalId = options.get("transactional");
    const timeout = options.get("transaction.timeout.ms");
    const fresh = kafka.producer({
      ...(options.get("idempotent") === "true" && { idempotent: true }),
      ...(transactionalId && { transactionalId, idempotent: true, maxInFlightRequests: 1 }),
      ...(timeout && { transactionTimeout: Number(timeout) }),
    });
    await fresh.connect();
    producer = fresh;
  }
  return producer;
}

/**
 * @param {string} topic
 * @param {import("kafkajs").Message} message
 */
async function send(topic, message) {
  /** @param {unknown} failure */
  const failed = (failure) => say("failed", message.value, failure);
  try {
    const sender = transaction ?? (await open());
    const outcome = sender.send({ topic, messages: [message] }).then(() => say("acked", message.value), failed);
    inFlight.add(outcome);
    outcome.then(() => inFlight.delete(outcome));
  } catch (failure) {
    failed(failure);
  }
}

/**
 * @param {string} topic
 * @param {string} groupId
 * @param {number} [only] the partition whose records are printed; by default all
 */
function consume(topic, groupId, only) {
  const consumer = kafka.consumer({ groupId, rackId: options.get("rack") });
  consumer.on(consumer.events.CRASH, ({ payload }) => say(payload.restart ? "error" : "fatal", payload.error));
  let leaving = false;
  async function start() {
    // These calls fail if no broker answers for some seconds.
    while (!leaving) {
      try {
        await consumer.connect();
        await consumer.subscribe({ topic, fromBeginning: true });
        return await consumer.run({
          eachMessage: async ({ partition, message }) => {
            if (only === undefined || only === partition) say("record", partition, message.offset, message.value ?? "");
          },
        });
      } catch (failure) {
        report(failure);
        await sleep(pauseMillis);
      }
    }
  }
  const started = start();
  closers.push(async () => {
    leaving = true;
    await started;
    await consumer.disconnect().catch(report);
  });
}

/** @param {"begin" | "commit" | "abort"} step */
async function transact(step) {
  try {
    if (step === "begin") {
      transaction = await (await open()).transaction();
    } else {
      if (!transaction) throw new Error("no transaction has begun");
      await Promise.all(inFlight);
      await transaction[step]();
      transaction = undefined;
    }
    say("done", step);
  } catch (failure) {
    say("refused", step, failure);
  }
}

async function reopen() {
  await producer?.disconnect().catch(report);
  producer = transaction = undefined;
  await open().catch(report);
  say("done reopen");
}

/** @param {string[]} words */
async function run([command, ...args]) {
  switch (command) {
    case "send":
      return send(args[0], { partition: Number(args[1]), key: args[2], value: args[3] });
    case "consume":
      return consume(args[0], args[1]);
    case "read":
      // KafkaJS has no consumer without a group.
      return consume(args[0], `read-${randomUUID()}`, Number(args[1]));
    case "leave":
      await Promise.all(closers.splice(0).map((close) => close()));
      return say("left");
    case "begin":
    case "commit":
    case "abort":
      return transact(command);
    case "reopen":
      return reopen();
    default:
      throw new Error(`unknown command ${command}`);
  }
}

async function main() {
  say("ready");
  for await (const line of readline.createInterface({ input: process.stdin })) await run(line.split(" "));
  process.exit(0);
}

main();

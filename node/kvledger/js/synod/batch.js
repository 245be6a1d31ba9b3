// Begins the payments of one key that wait together, with shared reads and one submission.

/** @import { Schema } from "./types.js" */
/** @import { Payment } from "./payment.js" */
import { locked, takeTurn } from "./lock.js";

/** A nonce may be this far ahead to wait at a node. So a node takes a batch in any order, and keeps the transactions behind one that it lacks. */
export const batchMax = 64;
/** A port serves 256 requests at a time, and a payment goes on without a dry run that the port turns away. */
export const requestsAtOnce = 32;

/** A payment that waits for a batch, or is in one. */
class Member {
  /** Resolves to whether the payment has a nonce. @type {PromiseWithResolvers<boolean>} */
  begun = Promise.withResolvers();
  /** Ends its own wait for the key's lock, once a batch has it. */
  taken = new AbortController();
  /** While the journal is written, nobody can tell its caller whether it may run. */
  recording = false;

  /** @param {Payment} payment */
  constructor(payment) {
    this.payment = payment;
  }

  /** Ends its call if that is aborted and can end now. */
  leaveIfAborted = () => {
    const { signal } = this.payment;
    if (signal.aborted && !this.recording) this.begun.reject(signal.reason);
  };

  /** Runs a step, and reports whether it has succeeded. An error ends this payment alone. @param {() => Promise<unknown>} step */
  async attempt(step) {
    try {
      await step();
      return true;
    } catch (error) {
      this.begun.reject(error);
      return false;
    }
  }

  /** Journals the payment, and reports whether it may leave. An aborted call has told its caller that it had no effect. */
  async record() {
    if (this.payment.signal.aborted) return false;
    this.recording = true;
    const succeeded = await this.attempt(() => this.payment.record());
    this.recording = false;
    this.leaveIfAborted();
    return succeeded;
  }
}

/** The new payments of one client. */
export class Batches {
  /** Those that no batch has yet, oldest first. @type {Set<Member>} */
  #waiting = new Set();

  /**
   * Takes a nonce and makes the first attempt. It returns false if the payment must begin again, and nothing has left.
   * @param {Payment} payment
   */
  async begin(payment) {
    const { account, signal } = payment;
    const member = new Member(payment);
    this.#waiting.add(member);
    signal.addEventListener("abort", member.leaveIfAborted);
    locked(account, AbortSignal.any([signal, member.taken.signal]), () => this.#lead(member)).catch((error) => {
      if (!member.taken.signal.aborted) member.begun.reject(error);
    });
    try {
      return await member.begun.promise;
    } finally {
      signal.removeEventListener("abort", member.leaveIfAborted);
      this.#waiting.delete(member);
    }
  }

  /** Begins the payment that holds the key's lock, and with it those that wait now. @param {Member} leader */
  async #lead(leader) {
    const { node, nonces, signal } = leader.payment;
    const schema = await node.schema(signal);
    const account = await node.get(`/account/${leader.payment.sender}`, signal);
    await leader.payment.noteOrigin(account.origin);
    const first = Math.max(account.next_nonce ?? 0, await nonces.floor());
    const members = [leader];
    for (const other of this.#waiting) {
      if (other === leader || other.payment.account !== leader.payment.account) continue;
      // The node may have queued that nonce's payment, behind the gap that this batch fills.
      if (members.length === batchMax || (await nonces.holders(first + members.length)).length > 0) break;
      members.push(other);
    }
    for (const member of members) {
      this.#waiting.delete(member);
      member.taken.abort();
    }
    const passed = await rehearse(members, schema, account, first);
    await send(await record(await sign(safestFirst(passed, schema), schema, first)));
  }
}

/**
 * Runs a request for each member, a few at a time. The first takes no turn, so that a lone payment waits for no other key.
 * @param {Member[]} members @param {(member: Member, index: number) => Promise<unknown>} request
 */
function each(members, request) {
  return Promise.allSettled(members.map(async (member, i) => {
    const { node, signal } = member.payment;
    const endTurn = i === 0 ? () => {} : await takeTurn(`requests to ${node.url}`, signal, requestsAtOnce);
    return request(member, i).finally(endTurn);
  }));
}

/**
 * Returns the members that pass their dry runs.
 * @param {Member[]} members @param {Schema} schema @param {{final?: number, origin?: {era: number, height: number}}} account @param {number} first
 */
async function rehearse(members, schema, account, first) {
  const runs = await each(members, ({ payment }, i) => payment.prepare(schema, account, first + i));
  const passed = [];
  for (const [i, run] of runs.entries()) {
    const { begun } = members[i];
    if (run.status === "rejected") begun.reject(run.reason);
    else if (!run.value) passed.push(members[i]);
    else if (passed.length === 0) begun.reject(run.value);
    else begun.resolve(false); // It may depend on an earlier member. Its next dry run comes after the node has got that one.
  }
  return passed;
}

/**
 * Puts last the members that the node may refuse, since a refusal holds up all later nonces. A member without a dry
 * run may be invalid. The others can lack only their fee, and then the higher fees are lacking too.
 * @param {Member[]} members @param {Schema} schema
 */
function safestFirst(members, schema) {
  const feeOf = (/** @type {Payment} */ { terms }) => BigInt(terms.fee ?? schema.default_fee);
  return members.toSorted(({ payment: a }, { payment: b }) => Number(b.rehearsed) - Number(a.rehearsed) || Number(feeOf(a) - feeOf(b)));
}

/** Signs with consecutive nonces, and returns the members that have one. @param {Member[]} members @param {Schema} schema @param {number} nonce */
async function sign(members, schema, nonce) {
  const signed = [];
  for (const member of members) {
    const { payment } = member;
    const succeeded = await member.attempt(async () => {
      payment.signal.throwIfAborted();
      payment.entry.nonce = nonce;
      while (!await payment.sign(schema)) payment.entry.nonce++;
    });
    if (!succeeded) continue;
    nonce = payment.entry.nonce + 1;
    signed.push(member);
  }
  return signed;
}

/**
 * Journals the members, and returns those that may leave. It writes in the order of the nonces, so that neither a
 * crash nor a failed write leaves a gap before a journalled payment.
 * @param {Member[]} members
 */
async function record(members) {
  let count = 0;
  while (count < members.length && await members[count].record()) count++;
  // Those behind an aborted or failed one sign again. Their first signatures are neither journalled nor sent.
  for (const { payment, begun } of members.slice(count + 1)) {
    payment.forgetSigned();
    begun.resolve(false);
  }
  return members.slice(0, count);
}

/** Makes the first attempts. Each member then follows its transaction as a lone payment does. @param {Member[]} members */
async function send(members) {
  // Only POST /tx tells whether another wallet has sent the same bytes, which a random expiry rules out.
  const together = members.length > 1 && members.every(({ payment }) => payment.entry.randomExpiry);
  const rest = together ? await sendTogether(members) : members;
  await each(rest, (member) => member.attempt(async () => {
    await member.payment.postFirst();
    member.begun.resolve(true);
  }));
}

/**
 * Submits one batch, and returns the members that the node has not accepted. A proxy may lack the route, the batch may be
 * too large, and a busy node takes only single transactions.
 * @param {Member[]} members
 */
async function sendTogether(members) {
  const abandoned = new AbortController();
  Promise.allSettled(members.map(({ begun }) => begun.promise)).then(() => abandoned.abort());
  const txs = members.map(({ payment }) => payment.entry.tx);
  const answer = await members[0].payment.node.request("/txs", abandoned.signal, txs).catch(() => undefined);
  const rest = [];
  for (const [i, member] of members.entries()) {
    if (answer?.results?.[i]?.status === 202) {
      member.payment.lastAnswer = "accepted";
      member.begun.resolve(true);
    } else {
      rest.push(member);
    }
  }
  return rest;
}

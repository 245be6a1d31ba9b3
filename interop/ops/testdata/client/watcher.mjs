// Yields the new deposits up to a final block, again and again, and updates state:
//   accounts  maps each customer's address, in lower-case hexadecimal, to {spent, received}, which begin as 0n.
//   last      has the height and the cursor of that block, if there is one.
export async function* watchDeposits(client, state) {
  const { accounts, last } = state;
  if (last && !last.cursor) throw new Error(`state.last lacks the cursor of block ${last.height}`);
  const unread = new Set(accounts.keys()); // A balance from the genesis has no item.
  let block; // It is read once, although it may have thousands of your transactions.

  async function note(item) {
    if (accounts.has(item.from)) {
      if (block?.height !== item.height) block = (await client.blocks(item.height).next()).value;
      accounts.get(item.from).spent += cost(block, item);
      unread.add(item.from);
    }
    for (const { kind, values = [] } of item.receipt.events ?? []) {
      for (const address of kind === "truncated" ? accounts.keys() : values) {
        if (accounts.has(address)) unread.add(address);
      }
    }
  }

  async function credit({ height, cursor }) {
    const deposits = [];
    for (const address of unread) {
      const balance = await client.at(height).balance(address).catch((error) => {
        if (error.code !== "refused") throw error;
        console.warn(`deposits are delayed: ${error.message}`);
      });
      if (balance === undefined) break; // The node lacks this state, and a later one makes up for it.
      const account = accounts.get(address);
      const amount = balance + account.spent - account.received;
      if (amount < 0n) throw new Error(`${address} has lost ${-amount} tokens without sending them`);
      if (amount > 0n) deposits.push({ address, amount });
      account.received += amount;
      unread.delete(address);
    }
    state.last = { height, cursor };
    return deposits;
  }

  // A balance is that of a whole block, so an item waits until the stream has left its block.
  let waiting;
  for await (const next of client.followProgress({ after: last?.cursor ?? "0" })) {
    if (waiting && next.height > waiting.height) yield await credit(waiting);
    waiting = next.item;
    if (next.item) await note(next.item);
    else if (next.height > 0) yield await credit(next);
  }
}

// Reads what a transaction has cost from its block, since its events may say anything.
function cost(block, item) {
  const tx = block.transfers.find(({ hash }) => hash === item.tx);
  if (!tx) throw new Error(`block ${item.height} lacks ${item.tx}, so the node has another chain`);
  if (tx.tx_receipt.failure) return tx.fee;
  const known = tx.action === "send" && tx.to !== undefined && typeof tx.amount === "bigint";
  if (!known) throw new Error(`${tx.from} has signed ${tx.action} as ${tx.hash}, whose cost is unknown`);
  return tx.to === tx.from ? tx.fee : tx.fee + tx.amount;
}

// Yields the new deposits after each final block, and updates state:
//   accounts  maps each customer's address, in lower-case hexadecimal, to {spent, received}, which begin as 0n.
//   last      has the height, hash and time of the last block, if there is one.
export async function* watchDeposits(client, state) {
  const { accounts, last } = state;
  const unread = new Set(accounts.keys()); // A balance from the genesis has no event.
  for await (const block of client.blocks((last?.height ?? 0) + 1, { prev: last?.hash, prevTime: last?.time })) {
    for (const tx of block.transfers) {
      if (accounts.has(tx.from)) accounts.get(tx.from).spent += cost(tx);
    }
    const events = [...block.events, ...block.transfers.flatMap((tx) => tx.tx_receipt.events ?? [])];
    for (const { kind, values = [] } of events) {
      for (const address of kind === "truncated" ? accounts.keys() : values) {
        if (accounts.has(address)) unread.add(address);
      }
    }
    const deposits = [];
    for (const address of unread) {
      const balance = await client.at(block.height).balance(address).catch((error) => {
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
    state.last = { height: block.height, hash: block.hash, time: block.time };
    yield deposits;
  }
}

function cost(tx) {
  if (tx.tx_receipt.failure) return tx.fee;
  const known = tx.action === "send" && tx.to !== undefined && typeof tx.amount === "bigint";
  if (!known) throw new Error(`${tx.from} has signed ${tx.action} as ${tx.hash}, whose cost is unknown`);
  return tx.to === tx.from ? tx.fee : tx.fee + tx.amount;
}

// Checks a running Cosmos SDK chain with CosmJS: it sends, waits, searches, delegates and subscribes.
// The account needs 10,000,000 stake, and the chain must charge no fees.
//
//   npm ci --ignore-scripts && MNEMONIC='...' node check.cjs http://127.0.0.1:26657
const assert = require("node:assert/strict");
const { DirectSecp256k1HdWallet } = require("@cosmjs/proto-signing");
const { QueryClient, SigningStargateClient, setupStakingExtension } = require("@cosmjs/stargate");
const { Comet1Client, connectComet, isComet38Client } = require("@cosmjs/tendermint-rpc");

const fee = { amount: [], gas: "400000" };
const stake = (amount) => ({ denom: "stake", amount: String(amount) });
const hex = (bytes) => Buffer.from(bytes).toString("hex").toUpperCase();
const first = (stream) => new Promise((next, error) => stream.take(1).subscribe({ next, error }));
const addressOf = async (wallet) => (await wallet.getAccounts())[0].address;

async function send(client, socket, from, to) {
  const streams = [socket.subscribeTx(`transfer.recipient='${to}'`), socket.subscribeNewBlock(), socket.subscribeNewBlockHeader()];
  const events = Promise.all(streams.map(first));
  const { nodeInfo } = await socket.status(); // It is answered after the subscriptions.
  const sent = await client.sendTokens(from, to, [stake(7)], fee);
  assert.equal(sent.code, 0, sent.rawLog);
  assert.deepEqual(await client.getBalance(to, "stake"), stake(7));
  const [tx, block, header] = await events;
  assert.deepEqual([hex(tx.hash), tx.height], [sent.transactionHash, sent.height]);
  assert.deepEqual([block.header.chainId, header.chainId], [nodeInfo.network, nodeInfo.network]);
  return sent;
}

async function search(client, comet, from, to, { transactionHash, height }) {
  const hashes = async (query) => (await client.searchTx(query)).map((tx) => tx.hash);
  assert.deepEqual(await hashes(`message.sender='${from}' AND transfer.recipient='${to}'`), [transactionHash]);
  assert.deepEqual(await hashes(`transfer.recipient='${to}' AND tx.height<${height}`), []);
  const { blocks } = await comet.blockSearchAll({ query: `block.height=${height}` });
  const { proof, index } = await comet.tx({ hash: Buffer.from(transactionHash, "hex"), prove: true });
  assert.deepEqual([proof.rootHash, proof.data], [blocks[0].block.header.dataHash, blocks[0].block.txs[index]]);
  assert.equal((await client.getBlock(height)).id, hex(blocks[0].blockId.hash));
  const { blockMetas } = await comet.blockchain(height - 1, height);
  assert.deepEqual(blockMetas[0].header.lastBlockId, blockMetas[1].blockId);
  assert.equal((await comet.genesis()).chainId, await client.getChainId());
}

async function delegate(client, comet, url, from) {
  const { staking } = QueryClient.withExtensions(comet, setupStakingExtension);
  const [validator] = (await staking.validators("BOND_STATUS_BONDED")).validators;
  const done = await client.delegateTokens(from, validator.operatorAddress, stake(2_000_000), fee);
  assert.equal(done.code, 0, done.rawLog);
  const [update] = (await comet.blockResults(done.height)).validatorUpdates;
  const before = (await comet.validatorsAll(done.height)).validators.find((v) => hex(v.pubkey.data) === hex(update.pubkey.data));
  assert.ok(update.votingPower >= before.votingPower + 2n);
  const comet1 = await Comet1Client.connect(url);
  assert.deepEqual((await comet1.blockResults(done.height)).validatorUpdates[0].pubkey.bytes, update.pubkey.data);
}

async function main(url, mnemonic) {
  assert.ok(url && mnemonic, "usage: MNEMONIC='...' node check.cjs URL");
  const wallet = await DirectSecp256k1HdWallet.fromMnemonic(mnemonic.trim());
  const from = await addressOf(wallet);
  const to = await addressOf(await DirectSecp256k1HdWallet.generate());
  const client = await SigningStargateClient.connectWithSigner(url, wallet, { broadcastPollIntervalMs: 100 });
  const comet = await connectComet(url);
  const socket = await connectComet(url.replace(/^http/, "ws"));
  assert.ok(isComet38Client(comet));
  await search(client, comet, from, to, await send(client, socket, from, to));
  await delegate(client, comet, url, from);
  console.log("CosmJS has sent, waited, subscribed, searched and delegated");
  process.exit(0);
}

setTimeout(() => assert.fail("no result after 120 s"), 120_000);
main(process.argv[2], process.env.MNEMONIC);

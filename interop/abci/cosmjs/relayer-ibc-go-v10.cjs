// Adapts @confio/relayer 0.12 to ibc-go v10. Load it with node --require. The relayer needs it between
// two CometBFT chains too; headers, commits, validators and proofs pass through unchanged.
const { IbcClient } = require("@confio/relayer/build/lib/ibcclient");

// ibc-go now emits a packet's data and acknowledgement only in hex.
function addTextAttributes({ attributes }) {
  for (const key of ["packet_data", "packet_ack"]) {
    const hex = attributes.find((attribute) => attribute.key === `${key}_hex`);
    if (hex) {
      attributes.push({ key, value: Buffer.from(hex.value, "hex").toString() });
    }
  }
}

const connect = IbcClient.connectWithSigner;
IbcClient.connectWithSigner = async (endpoint, signer, address, options) => {
  // This only saves time: by default, each transaction takes at least 3 s.
  const client = await connect(endpoint, signer, address, { ...options, broadcastPollIntervalMs: options.estimatedBlockTime });

  const search = client.tm.txSearchAll.bind(client.tm);
  client.tm.txSearchAll = async (request) => {
    const found = await search(request);
    found.txs.flatMap((tx) => tx.result.events).forEach(addTextAttributes);
    return found;
  };

  // ibc-go reports 0 as the next sequence of an unordered channel, but refuses 0 in MsgTimeout.
  const timeOut = client.timeoutPackets.bind(client);
  client.timeoutPackets = (packets, proofs, sequences, height) =>
    timeOut(packets, proofs, sequences.map((sequence) => sequence || 1n), height);

  return client;
};

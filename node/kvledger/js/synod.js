// A client of a Synod kvledger chain, for browsers and Node. It trusts the node that it talks to.
// docs/formats.md in Synod's repository states the formats.

export { toChecksumAddress, toHexAddress } from "./synod/address.js";
export { fromHex, toHex } from "./synod/bytes.js";
export * from "./synod/client.js";
export { SynodError } from "./synod/errors.js";
export { fileJournal } from "./synod/filejournal.js";
export { parseJSON } from "./synod/integers.js";
export { keyFromSeed, signTransaction } from "./synod/transaction.js";
export * from "./synod/types.js";
export { decodeValue, encodeKey, encodeValue } from "./synod/values.js";

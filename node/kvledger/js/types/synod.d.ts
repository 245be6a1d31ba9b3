export { toChecksumAddress, toHexAddress } from "./synod/address.js";
export { fromHex, toHex } from "./synod/bytes.js";
export * from "./synod/client.js";
export { SynodError } from "./synod/errors.js";
export { fileJournal } from "./synod/filejournal.js";
export { parseJSON } from "./synod/integers.js";
export { keyFromSeed, signTransaction } from "./synod/transaction.js";
export * from "./synod/types.js";
export { decodeValue, encodeKey, encodeValue } from "./synod/values.js";

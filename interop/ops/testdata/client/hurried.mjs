// Runs indexer.mjs on a faster clock, so that its timeout of two minutes takes 15 seconds.
const now = Date.now;
Date.now = () => now() * 8;
await import("./indexer.mjs");

package disk

// ChunkBytes shows the size of a part to the external tests.
const ChunkBytes = chunkBytes

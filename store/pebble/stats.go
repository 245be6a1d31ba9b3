package pebble

import (
	cockroach "github.com/cockroachdb/pebble/v2"
)

// Stats are the storage engine's figures. Counters start at Open. The tags are for package
// trace/promsink.
type Stats struct {
	DiskBytes           uint64 `metric:"pebble_disk_usage_bytes" help:"Disk space of tables and logs."`
	Tables              int64  `metric:"pebble_tables" help:"Live sorted tables."`
	MemTableBytes       uint64 `metric:"pebble_memtable_bytes" help:"Memory allocated for memtables."`
	CacheBytes          int64  `metric:"pebble_block_cache_bytes" help:"Memory in use by the block cache."`
	ReadAmplification   int    `metric:"pebble_read_amplification" help:"Levels and sublevels that a read may consult."`
	CompactionDebtBytes uint64 `metric:"pebble_compaction_debt_bytes" help:"Estimated bytes still to be compacted."`

	WrittenBytes      uint64  `metric:"pebble_written_bytes_total" help:"Bytes of batches written to the log."`
	Flushes           int64   `metric:"pebble_flushes_total" help:"Memtable flushes."`
	Compactions       int64   `metric:"pebble_compactions_total" help:"Compactions."`
	CompactionSeconds float64 `metric:"pebble_compaction_seconds_total" help:"Time spent in compactions."`
	CacheHits         int64   `metric:"pebble_block_cache_hits_total" help:"Blocks found in the cache."`
	CacheMisses       int64   `metric:"pebble_block_cache_misses_total" help:"Blocks read from disk."`
	FilterHits        int64   `metric:"pebble_filter_hits_total" help:"Table reads that a Bloom filter avoided."`
	FilterMisses      int64   `metric:"pebble_filter_misses_total" help:"Table reads that a Bloom filter let through."`
}

func (db *database) Stats() (Stats, error) {
	if err := db.enter(); err != nil {
		return Stats{}, err
	}
	defer db.leave()
	var m *cockroach.Metrics
	if err := db.fuse.visit(func() { m = db.pebble.Metrics() }); err != nil {
		return Stats{}, err
	}
	return Stats{
		DiskBytes: m.DiskSpaceUsage(), Tables: m.Total().TablesCount, MemTableBytes: m.MemTable.Size,
		CacheBytes: m.BlockCache.Size, ReadAmplification: m.ReadAmp(), CompactionDebtBytes: m.Compact.EstimatedDebt,
		WrittenBytes: m.WAL.BytesIn, Flushes: m.Flush.Count, Compactions: m.Compact.Count, CompactionSeconds: m.Compact.Duration.Seconds(),
		CacheHits: m.BlockCache.Hits, CacheMisses: m.BlockCache.Misses, FilterHits: m.Filter.Hits, FilterMisses: m.Filter.Misses,
	}, nil
}

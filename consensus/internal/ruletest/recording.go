package ruletest

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"os"

	"github.com/synodkit/synod/consensus/internal/loop"
	"github.com/synodkit/synod/store"
)

// LoadStore writes a recorded store into st. The file is a JSON list of keys and values, compressed with gzip.
func LoadStore(ctx context.Context, st store.Store, path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err != nil {
		return err
	}
	var entries []struct{ Key, Value []byte }
	if err := json.NewDecoder(text).Decode(&entries); err != nil {
		return err
	}
	b := new(store.Batch)
	for _, e := range entries {
		b.Put(e.Key, e.Value)
	}
	return loop.Commit(ctx, st, b)
}

package ruletest

import (
	"compress/gzip"
	"encoding/json"
	"os"

	"github.com/synodkit/synod/store"
)

// ReadStore returns a batch that writes a recorded store. The file is a JSON list of keys and values,
// compressed with gzip. Read a large one outside a simulation, whose watchdog takes a long step for a hang.
func ReadStore(path string) (*store.Batch, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err != nil {
		return nil, err
	}
	var entries []struct{ Key, Value []byte }
	if err := json.NewDecoder(text).Decode(&entries); err != nil {
		return nil, err
	}
	b := new(store.Batch)
	for _, e := range entries {
		b.Put(e.Key, e.Value)
	}
	return b, nil
}

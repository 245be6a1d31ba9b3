package hashicorpraft_test

import (
	"encoding/json"
	"errors"
	"io"
	"maps"
	"strings"
	"sync"

	"github.com/hashicorp/raft"
)

// kvFSM knows only hashicorp/raft. A command is "KEY=VALUE", and its response the previous value.
type kvFSM struct {
	mu      sync.Mutex
	state   kvState
	frozen  *kvState // of the one unreleased snapshot
	applies int
}

type kvState struct {
	Index  uint64
	Values map[string]string
}

func newFSM() *kvFSM { return &kvFSM{state: kvState{Values: map[string]string{}}} }

func (f *kvFSM) Get(key string) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state.Values[key]
}

func (f *kvFSM) Apply(log *raft.Log) any {
	f.mu.Lock()
	defer f.mu.Unlock()
	if log.Index <= f.state.Index {
		panic("the index has not increased")
	}
	f.applies++
	f.state.Index = log.Index
	key, value, ok := strings.Cut(string(log.Data), "=")
	if !ok {
		return errors.New("the command has no value")
	}
	previous := f.state.Values[key]
	f.state.Values[key] = value
	return previous
}

func (f *kvFSM) Snapshot() (raft.FSMSnapshot, error) {
	if f.frozen != nil {
		panic("the last snapshot was not released")
	}
	f.frozen = &kvState{f.state.Index, maps.Clone(f.state.Values)}
	return f, nil
}

func (f *kvFSM) Persist(sink raft.SnapshotSink) error {
	defer sink.Cancel()
	if err := json.NewEncoder(sink).Encode(f.frozen); err != nil {
		return err
	}
	return sink.Close()
}

func (f *kvFSM) Release() { f.frozen = nil }

func (f *kvFSM) Restore(r io.ReadCloser) error {
	defer r.Close()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state = kvState{}
	return json.NewDecoder(r).Decode(&f.state)
}

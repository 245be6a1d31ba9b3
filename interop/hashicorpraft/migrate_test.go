package hashicorpraft_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/interop/hashicorpraft"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// runOldCluster runs the FSM under hashicorp/raft, and returns a directory with two snapshots.
func runOldCluster(t *testing.T) string {
	dir := t.TempDir()
	snapshots, err := raft.NewFileSnapshotStore(dir, 2, io.Discard)
	require.NoError(t, err)
	config := raft.DefaultConfig()
	config.LocalID = "old"
	config.LogOutput = io.Discard
	logs := raft.NewInmemStore()
	address, transport := raft.NewInmemTransport("")
	old, err := raft.NewRaft(config, newFSM(), logs, logs, snapshots, transport)
	require.NoError(t, err)
	require.NoError(t, old.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: "old", Address: address}}}).Error())
	<-old.LeaderCh()
	for _, command := range []string{"ada=?", "ada=1815"} {
		require.NoError(t, old.Apply([]byte(command), 0).Error())
		require.NoError(t, old.Barrier(0).Error())
		require.NoError(t, old.Snapshot().Error())
	}
	require.NoError(t, old.Shutdown().Error())
	return dir
}

func convert(ctx context.Context, backup io.Writer, oldDir string) (lastIndex uint64, _ error) {
	snapshots, err := raft.NewFileSnapshotStore(oldDir, 1, nil)
	if err != nil {
		return 0, err
	}
	return hashicorpraft.WriteBackup(ctx, backup, snapshots, store.NewMemory())
}

func run(ctx context.Context, config service.Config, out io.Writer) error {
	fsm := newFSM() // your raft.FSM, which here responds with a string
	replica, err := service.Open(ctx, nil, config, hashicorpraft.New(fsm, hashicorpraft.Config[string]{}))
	if err != nil {
		return err
	}
	defer replica.Close(context.WithoutCancel(ctx)) // with a cancelled context, Close would not wait

	previous, err := replica.Propose(ctx, []byte("ada=1852"))
	if err != nil {
		return err
	}
	if err := replica.Barrier(ctx); err != nil { // makes the next read linearizable
		return err
	}
	fmt.Fprintln(out, previous, fsm.Get("ada"))
	return nil
}

func appendTo(ctx context.Context, replica *service.Replica[[]byte, string], fsm *kvFSM, key, suffix string) error {
	var term uint64
	stm.Commit(ctx, func(tx *stm.Tx) {
		term, _ = replica.LeaderTerm(tx) // 0 on a follower, for which ProposeAsLeader fails
	})
	if err := replica.Barrier(ctx); err != nil {
		return err
	}
	// Do not give up early: the next call's Barrier would not wait for this command.
	_, err := replica.ProposeAsLeader(context.WithoutCancel(ctx), term, []byte(key+"="+fsm.Get(key)+suffix))
	return err
}

func TestMigration(t *testing.T) {
	_, err := convert(t.Context(), io.Discard, t.TempDir())
	require.ErrorContains(t, err, "no snapshot")
	backup := new(bytes.Buffer)
	_, err = convert(t.Context(), backup, runOldCluster(t))
	require.NoError(t, err)

	dir := t.TempDir()
	id, err := service.Init(dir)
	require.NoError(t, err)
	config := service.Config{Dir: dir, Peers: []string{string(id) + "@127.0.0.1:0"}, Timeout: 100 * time.Millisecond}
	config.Restore = backup
	var out bytes.Buffer
	for range 2 {
		require.NoError(t, run(t.Context(), config, &out))
	}
	require.Equal(t, "1815 1852\n1852 1852\n", out.String())
}

// cancelOnWrite ends a context when the program prints its result.
type cancelOnWrite context.CancelFunc

func (cancel cancelOnWrite) Write(p []byte) (int, error) {
	cancel()
	return len(p), nil
}

// Each run opens the directory that the one before has left, which fails if that is still in use.
func TestRunReleasesItsDirectoryHoweverItEnds(t *testing.T) {
	dir := t.TempDir()
	id, err := service.Init(dir)
	require.NoError(t, err)
	config := service.Config{Dir: dir, Peers: []string{string(id) + "@127.0.0.1:0"}, Timeout: 100 * time.Millisecond}

	ctx, cancel := context.WithCancel(t.Context())
	require.NoError(t, run(ctx, config, cancelOnWrite(cancel)))
	require.NoError(t, run(t.Context(), config, io.Discard))

	require.ErrorIs(t, run(ctx, config, io.Discard), context.Canceled)
	require.NoError(t, run(t.Context(), config, io.Discard))

	tight := config
	tight.CommandBytes = 4
	require.ErrorIs(t, run(t.Context(), tight, io.Discard), service.ErrTooLarge)
	require.NoError(t, run(t.Context(), config, io.Discard))
}

func TestAppendToTakesEffectOnlyIfItSucceeds(t *testing.T) {
	dir := t.TempDir()
	id, err := service.Init(dir)
	require.NoError(t, err)
	config := service.Config{Dir: dir, Peers: []string{string(id) + "@127.0.0.1:0"}, Timeout: 100 * time.Millisecond}
	fsm := newFSM()
	replica, err := service.Open(t.Context(), nil, config, hashicorpraft.New(fsm, hashicorpraft.Config[string]{}))
	require.NoError(t, err)
	defer replica.Close(t.Context())
	require.NoError(t, replica.Barrier(t.Context()))

	want := ""
	for checks := range 20 {
		ctx, cancel := context.WithCancel(t.Context())
		if appendTo(&endingContext{Context: ctx, cancel: cancel, checksMax: int32(checks)}, replica, fsm, "ada", "x") == nil {
			want += "x"
		}
		cancel()
		require.NoError(t, replica.Barrier(t.Context()))
		require.Equal(t, want, fsm.Get("ada"))
	}
	require.NotEmpty(t, want)
	require.Less(t, len(want), 20)

	require.NoError(t, replica.Close(t.Context()))
	require.ErrorIs(t, appendTo(t.Context(), replica, fsm, "ada", "x"), service.ErrStopped)
	require.Equal(t, want, fsm.Get("ada"))
}

// endingContext cancels itself once its end has been checked so many times.
type endingContext struct {
	context.Context
	cancel    context.CancelFunc
	checksMax int32
	checks    atomic.Int32
}

func (c *endingContext) check() {
	if c.checks.Add(1) > c.checksMax {
		c.cancel()
	}
}

func (c *endingContext) Done() <-chan struct{} {
	c.check()
	return c.Context.Done()
}

func (c *endingContext) Err() error {
	c.check()
	return c.Context.Err()
}

package scenarios_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/store"
)

func requireRefusal(t *testing.T, err, sentinel error, text string) {
	t.Helper()
	require.ErrorIs(t, err, sentinel, text)
	require.ErrorContains(t, err, text)
}

func (n *toyNet) refused(err, sentinel error, text string) {
	n.ErrorIs(err, sentinel, text)
	n.ErrorContains(err, text)
}

func TestNewRefusesAFamilyThatCannotWork(t *testing.T) {
	type family = host.Family[*toy]
	pools := func(count int) (kinds []host.Kind) {
		for i := range count {
			kinds = append(kinds, host.Facts(fmt.Sprint(i), host.Admission[uint64, toyBlock]{View: func(uint64) host.View { return host.View{} }}))
		}
		return kinds
	}
	build := func(change func(*family)) error {
		f := chainedToy()
		change(&f)
		_, err := f.New(host.Config{App: new(toyApp), Verify: toyVerify, Store: store.NewMemory()})
		return err
	}
	require.NoError(t, build(func(f *family) { f.Facts = pools(256) }))
	for want, change := range map[string]func(*family){
		`Name is ""`:              func(f *family) { f.Name = "" },
		`Name is "rule"`:          func(f *family) { f.Name = "rule" },
		"Table of toy is missing": func(f *family) { f.Table = nil },
		"has Traits.Adopts":       func(f *family) { f.Traits.Adopts, f.Traits.Merges = true, true },
		"has 257 pools":           func(f *family) { f.Facts = pools(257) },
		"Admission.View":          func(f *family) { f.Facts[0] = host.Facts("block", host.Admission[uint64, toyBlock]{}) },
		"needs Keys":              func(f *family) { f.Traits.Keyed = true },
		"host.Producer":           func(f *family) { f.Traits.Gadget = true },
	} {
		requireRefusal(t, build(change), host.ErrConfig, want)
	}
}

func TestNewRefusesAConfigurationThatCannotWork(t *testing.T) {
	build := func(change func(*host.Config)) error {
		f := chainedToy()
		f.Traits.Version = 2
		c := host.Config{App: new(toyApp), Verify: toyVerify, Store: store.NewMemory(), Sign: func([]byte) []byte { return nil }}
		change(&c)
		_, err := f.New(c)
		return err
	}
	require.NoError(t, build(func(c *host.Config) { c.Limits.BodyBytes, c.Versions.Ready = host.EnvelopeBytes, 2 }))
	for want, change := range map[string]func(*host.Config){
		"Verify is missing":  func(c *host.Config) { c.Verify = nil },
		"App is missing":     func(c *host.Config) { c.App = nil },
		"BodyBytes is 3976":  func(c *host.Config) { c.Limits.BodyBytes = host.EnvelopeBytes - 1 },
		"Forward:-1ns":       func(c *host.Config) { c.Requests.Forward = -1 },
		"Drop:9000h":         func(c *host.Config) { c.Requests.Drop = 9000 * time.Hour },
		"newest of toy is 2": func(c *host.Config) { c.Versions.Ready = 3 },
		"the ceiling is 1":   func(c *host.Config) { c.Versions = host.VersionConfig{Floor: 2, Ceiling: new(uint32(1))} },
	} {
		requireRefusal(t, build(change), host.ErrConfig, want)
	}
	for _, pace := range []consensus.Pacemaker{
		{Max: time.Second}, {First: time.Second, Ratio: 0.5}, {First: time.Second, Step: -1}, {First: time.Second, Ratio: math.Inf(1)},
	} {
		requireRefusal(t, build(func(c *host.Config) { c.Pace = pace }), host.ErrConfig, "finite and stay above zero")
	}
}

func TestNewRefusesALogThatCannotWork(t *testing.T) {
	type family = host.LogFamily[*toy]
	build := func(change func(*family, *host.Config)) error {
		f, c := toyLog(), host.Config{Self: "a", Store: store.NewMemory(), Log: host.LogConfig{Machine: new(durableCounter)}}
		change(&f, &c)
		_, err := f.New(c)
		return err
	}
	require.NoError(t, build(func(*family, *host.Config) {}))
	tooMany := uint64(rule.Host) + 1 // negative as an int of 32 bits
	for _, c := range []struct {
		want   string
		change func(*family, *host.Config)
	}{
		{`Name is ""`, func(f *family, _ *host.Config) { f.Name = "" }},
		{`Name is "a/b"`, func(f *family, _ *host.Config) { f.Name = "a/b" }},
		{"needs Messages, Table and WriteBytes", func(f *family, _ *host.Config) { f.Messages = nil }},
		{"needs Messages, Table and WriteBytes", func(f *family, _ *host.Config) { f.Table = nil }},
		{"needs Messages, Table and WriteBytes", func(f *family, _ *host.Config) { f.WriteBytes = nil }},
		{"has Numbers -1", func(f *family, _ *host.Config) { f.Numbers = -1 }},
		{"has Numbers", func(f *family, _ *host.Config) { f.Numbers = int(tooMany) }},
		{"finite and stay above zero", func(_ *family, c *host.Config) { c.Pace = consensus.Pacemaker{First: time.Second, Step: -1} }},
		{"Pace.First is 25h", func(_ *family, c *host.Config) { c.Pace.First = 25 * time.Hour }},
		{"Heartbeat is 100ns", func(_ *family, c *host.Config) { c.Log.Heartbeat = 100 }},
	} {
		requireRefusal(t, build(c.change), host.ErrConfig, c.want)
	}
}

func TestDeleteLogTakesOnlyNamesThatStayWithinOneLog(t *testing.T) {
	require.NoError(t, host.DeleteLog(t.Context(), store.NewMemory(), "raft", "a"))
	for _, names := range [][2]string{{"", "a"}, {"raft/a", ""}, {"raft", "a/snapshots"}, {"raft", strings.Repeat("a", 65)}} {
		requireRefusal(t, host.DeleteLog(t.Context(), store.NewMemory(), names[0], names[1]), host.ErrConfig, "are not the names")
	}
}

func TestHistoryIsSetOnlyOutsideRunAndKeepsADecision(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		x := n.nodes[4]
		n.start(4)
		n.ErrorIs(x.SetHistory(n.ctx, nil, 1), host.ErrRunning)
		idle, err := n.protocol.New(x.config)
		n.NoError(err)
		n.refused(idle.SetHistory(n.ctx, nil, 0), host.ErrConfig, "Keep is 0")
		n.NoError(idle.SetHistory(n.ctx, nil, 1))
	})
}

func TestLogHasNeitherFactsNorProofs(t *testing.T) {
	_, err := host.NewVerifier(raft.Protocol(), chain.Hash{}, toyVerify)
	require.ErrorIs(t, err, host.ErrUnprovable)
	_, err = host.ForgetUndecided(t.Context(), raft.Protocol(), store.NewMemory())
	requireRefusal(t, err, host.ErrConfig, "undecided entries may be committed")
	withLog(t, toyLog(), func(n *toyNet, x *toyNode) {
		n.start(0)
		_, err := x.Decision(n.ctx, 1)
		n.ErrorIs(err, host.ErrUnprovable)
		n.ErrorIs(x.Learn(n.ctx, "peer", 1, nil), host.ErrUnprovable)
		n.refused(n.receiveRaw(0, nil), host.ErrRefused, "only direct messages")
	})
}

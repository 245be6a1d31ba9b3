package gen_test

import (
	"errors"
	"net/netip"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/advertise"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/facts"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/lossy"
	"github.com/synodkit/synod/p2p/protogen/gen"
	"github.com/synodkit/synod/p2p/statesync"
	"github.com/synodkit/synod/p2p/table"
)

// They have what the fixtures lack: pipelines, rules, messages in several states, and the types of package chain.
func TestShippedProtocolsAreGeneratedUnchanged(t *testing.T) {
	for _, p := range []*table.Protocol{
		advertise.Protocol(), blockfetch.Protocol(), chainsync.Protocol(), facts.Protocol(),
		handshake.Protocol(), lossy.Protocol(), statesync.Protocol(),
	} {
		files, err := gen.Files(p, gen.Config{Package: p.Name, Unexported: p.Name != "chainsync"})
		require.NoError(t, errors.Join(err, gen.Check(filepath.Join("..", "..", p.Name), files)), p.Name)
	}
}

func TestNamesThatAPipelineNeedsAreRefused(t *testing.T) {
	pipelined := func(name string) func(*table.Protocol) {
		return func(p *table.Protocol) { p.Messages[0].Name = name }
	}
	for _, c := range []struct {
		want  string
		spoil func(*table.Protocol)
	}{
		{"message Recv: pipelined", pipelined("Recv")},
		{"message Room: pipelined", pipelined("Room")},
		{"message Idle: pipelined", pipelined("Idle")},
		{"message Pipeline: called like", func(p *table.Protocol) { p.Messages[3].Name = "Pipeline" }},
		{"called like the pipeline of Grant", func(p *table.Protocol) { rename(p, "Done", "IdlePipeline") }},
	} {
		p := lossy.Protocol()
		p.Values = nil
		for i := range p.Messages {
			p.Messages[i].Rules = nil
		}
		p.Messages[0].Pipeline.High = 2
		c.spoil(p)
		_, err := gen.Files(p, gen.Config{Package: "lossy"})
		require.ErrorContains(t, err, c.want)
	}
}

type (
	recursive struct {
		_    struct{} `cbor:",toarray"`
		Next *recursive
	}
	omitting struct {
		_ struct{} `cbor:",toarray"`
		N int      `cbor:",omitempty"`
	}
	recursives struct{ listOf[recursive] }
	omittings  struct{ listOf[omitting] }
	addresses  struct{ listOf[netip.Addr] }
)

func TestWhatGeneratedCodeCannotEncodeStaysWithReflection(t *testing.T) {
	for _, m := range []table.Message{new(recursives), new(omittings), new(addresses)} {
		code, err := generateFor(m)
		require.NoError(t, err)
		require.NotContains(t, code, "AppendCBOR", "%T", m)
	}
}

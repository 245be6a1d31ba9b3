package gasper

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/forkchoice"
)

type (
	root       = chain.Hash
	checkpoint = forkchoice.Checkpoint
	vote       = rule.Fact[uint64, attestation]
)

// block is a BeaconBlock. The host holds the body, with the application's payload.
type block struct {
	Slot, Height uint64
	Parent       root
	Body         chain.Hash
	State        chain.Hash // of the beaconState after it
	Attestations string     // encoded; see form
}

// digest covers all but the parent, so that a proof of ancestry takes one hash per block.
func (b block) digest() chain.Hash {
	numbers := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, b.Slot), b.Height)
	return chain.HashOf(slices.Concat(numbers, b.Body[:], b.State[:], []byte(b.Attestations)))
}

func (b block) root() root { return childRoot(b.Parent, b.digest()) }

func childRoot(parent root, digest chain.Hash) root {
	return chain.HashOf(slices.Concat(parent[:], digest[:]))
}

// String is the block as traces and counterexamples show it.
func (b block) String() string { return fmt.Sprintf("(slot %d: %x)", b.Slot, b.Body[:]) }

// attestation is AttestationData.
type attestation struct {
	Head           root
	Source, Target checkpoint
}

// String is the attestation as traces and counterexamples show it.
func (a attestation) String() string {
	return fmt.Sprintf("(%d to %d, head %x)", a.Source.Epoch, a.Target.Epoch, a.Head[:3])
}

// slashable is is_slashable_attestation_data: a double vote, or a surrounds b.
func slashable(a, b attestation) bool {
	return a.Target.Epoch == b.Target.Epoch && a != b || a.Source.Epoch < b.Source.Epoch && b.Target.Epoch < a.Target.Epoch
}

// included is an attestation in a block. Source and target follow from the state. The proposer's own
// has no signature, since that of the block covers it.
type included struct {
	Author    rule.Peer
	Slot      uint64
	Head      root
	Signature []byte
}

func (p *protocol) declareFacts() {
	view := func(slot uint64) host.View { return host.View{Round: slot} }
	p.blockKind = host.Facts("block", host.Admission[uint64, block]{
		View: view, Check: p.admitBlock, Lazy: true,
		Bodies: func(_ uint64, b block) []chain.Hash { return []chain.Hash{b.Body} },
	})
	p.attestationKind = host.Facts("attestation", host.Admission[uint64, attestation]{
		View: view, Check: p.checkAttestation,
		Conflict: func(a, b vote) bool { return slashable(a.Value, b.Value) },
	})
	p.finalityKind = host.Facts("finality", host.Admission[uint64, root]{View: view, Check: p.checkFinality})
}

// admitBlock keeps a padded block from the rules. Two of them would make their proposer an equivocator,
// by evidence that fits no transaction. Earlier releases relay them, so the sender is not to blame.
func (p *protocol) admitBlock(e host.Epoch, f rule.Fact[uint64, block]) error {
	if err := checkBlock(e, f); err != nil {
		return err
	}
	const slackBytes = 8 << 10 // for signatures of varying length
	votesMax := 2 * e.Members.Len()
	if len(f.Value.Attestations) <= slackBytes+votesMax*(includedBytes+len(f.Proof)) {
		return nil
	}
	last, _, _ := p.decodeProof([]byte(e.LastProof))
	if f.Value.form() == formAdoption && last.Block.Slot == 0 { // as in tree.parent
		return nil
	}
	return host.ErrNotYet
}

func checkBlock(e host.Epoch, f rule.Fact[uint64, block]) error {
	if f.Value.Slot != f.Slot {
		return fmt.Errorf("gasper: a message of slot %d has a block of slot %d", f.Slot, f.Value.Slot)
	}
	if want := proposer(e, f.Slot); f.Author != want {
		return fmt.Errorf("gasper: member %d proposes in slot %d, whose proposer is %d", f.Author, f.Slot, want)
	}
	if f.Value.slowsLeak() && e.Version < slowLeakFrom {
		return host.ErrNotYet // this member may switch later, so the sender is not to blame
	}
	if version := f.Value.version(); version > e.Version {
		return fmt.Errorf("gasper: a block of rule version %d under version %d", version, e.Version)
	}
	return nil
}

func (p *protocol) checkAttestation(e host.Epoch, f vote) error {
	epoch, a := f.Slot/p.slots, f.Value
	if a.Target.Epoch != epoch || a.Source.Epoch > epoch {
		return fmt.Errorf("gasper: an attestation in epoch %d has source %d and target %d", epoch, a.Source.Epoch, a.Target.Epoch)
	}
	if want := p.committeeSlot(e, epoch, f.Author); f.Slot != want {
		return fmt.Errorf("gasper: member %d attests in slot %d, and is in the committee of slot %d", f.Author, f.Slot, want)
	}
	return nil
}

func (p *protocol) checkFinality(_ host.Epoch, f rule.Fact[uint64, root]) error {
	if f.Slot%p.slots != 0 {
		return fmt.Errorf("gasper: finality is signed for slot %d, want a multiple of %d", f.Slot, p.slots)
	}
	return nil
}

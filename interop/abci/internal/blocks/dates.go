package blocks

import "github.com/synodkit/synod/chain"

// Date is the height and time of a block.
type Date struct {
	_            struct{} `cbor:",toarray"`
	Height, Time int64
}

// DatedBlock is a link in the hash chain of dates.
type DatedBlock struct {
	_              struct{} `cbor:",toarray"`
	From, Decision uint64   // those of the fillers before the block, and its own
	Date           Date
	Previous       chain.Hash // zero for the first
}

// withDateOf returns the StateExtra after a block of version 2.
func (s State) withDateOf(b Block) StateExtra {
	e := s.Extra
	e.Expiry = s.expiry()
	e.Dated = DatedBlock{From: s.Extra.Dated.Decision + 1, Decision: s.Decision, Date: Date{Height: b.Height, Time: b.Time}}
	if s.Version >= 2 {
		e.Dated.Previous = Digest(s.Extra.Dated)
	} else if len(s.Last) > 0 { // earlier decisions may be blocks
		e.Dated.From = s.Decision
	}
	return e
}

// expiry returns the least height and time of valid evidence. Raising an age revives none, since nodes
// may have deleted its date.
func (s State) expiry() Date {
	limits := s.ConsensusParams().Evidence
	return Date{
		Height: max(s.Extra.Expiry.Height, s.Height-limits.MaxAgeNumBlocks),
		Time:   max(s.Extra.Expiry.Time, s.Time-int64(limits.MaxAgeDuration)),
	}
}

// Expired follows CometBFT: evidence must exceed both ages.
func (s State) Expired(at Date) bool {
	least := s.expiry()
	return at.Height < least.Height && at.Time < least.Time
}

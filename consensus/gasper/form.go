package gasper

// form is the kind of a block. It is the first byte of block.Attestations, where the codec names the
// encoded type, so all versions of the rules share one stored and signed block type.
type form uint8

const (
	formOriginal form = 0 // version 0: it has a body, which is a placeholder after a change of members
	formPayload  form = 3 // it has a payload, also after a change of members
	formEmpty    form = 4 // it has only attestations, and repeats its parent's height and body
	formAdoption form = 5 // the first block of new members; its body is the last that it adopts
	formAdopted  form = 6 // it stands for one of the earlier adopted bodies, and appears only in proofs
)

// From version 3 on, these first bytes stand for formPayload and formEmpty, and slow the leak after
// their block. The pace has to follow the chain, since members switch versions one by one.
const (
	slowPayloadByte = 9
	slowEmptyByte   = 10
)

// These are what block.Attestations encodes, besides []included and adoption.
type (
	payloadVotes []included
	emptyVotes   []included
	adoptedMark  bool

	slowPayloadVotes []included
	slowEmptyVotes   []included
)

// form returns formOriginal for a malformed block too.
func (b block) form() form {
	if b.Attestations == "" {
		return formOriginal
	}
	switch f := form(b.Attestations[0]); f {
	case slowPayloadByte:
		return formPayload
	case slowEmptyByte:
		return formEmpty
	case formPayload, formEmpty, formAdoption, formAdopted:
		return f
	}
	return formOriginal
}

// slowsLeak reports whether the epochs between a block and its children leak at the pace of version 3.
func (b block) slowsLeak() bool {
	return b.Attestations != "" && (b.Attestations[0] == slowPayloadByte || b.Attestations[0] == slowEmptyByte)
}

// version returns the first version of the rules that has such blocks.
func (b block) version() uint32 {
	switch {
	case b.slowsLeak():
		return slowLeakFrom
	case b.form() == formOriginal:
		return 0
	}
	return 1
}

// encodeVotes returns block.Attestations as this replica's version of the rules has it.
func (c beaconChain) encodeVotes(f form, list []included) string {
	switch slow := c.setup.Version >= slowLeakFrom; {
	case f == formPayload && slow:
		return string(c.codec.Append(nil, slowPayloadVotes(list)))
	case f == formEmpty && slow:
		return string(c.codec.Append(nil, slowEmptyVotes(list)))
	case f == formPayload:
		return string(c.codec.Append(nil, payloadVotes(list)))
	case f == formEmpty:
		return string(c.codec.Append(nil, emptyVotes(list)))
	}
	return string(c.codec.Append(nil, list))
}

func (p *protocol) decodeVotes(b block) (_ []included, ok bool) {
	decoded, _ := p.codec.Decode([]byte(b.Attestations))
	switch list := decoded.(type) {
	case []included:
		return list, true
	case payloadVotes:
		return list, true
	case emptyVotes:
		return list, true
	case slowPayloadVotes:
		return list, true
	case slowEmptyVotes:
		return list, true
	}
	return nil, false
}

// mayFollow reports whether a block of a form may be a parent's child. A chain never returns to version
// 0, and keeps that version after a change of members. So the changing block alone says how its epoch ends,
// whichever version each member runs.
func (c beaconChain) mayFollow(parent *entry, f form) bool {
	switch {
	case c.awaitsAdoption(parent):
		return false
	case f == formOriginal:
		return parent.form() == formOriginal
	}
	return !parent.Closed
}

// nextForm returns the form of this replica's next block with a body.
func (c beaconChain) nextForm(parent *entry) form {
	if c.setup.Version == 0 || parent.Closed {
		return formOriginal
	}
	return formPayload
}

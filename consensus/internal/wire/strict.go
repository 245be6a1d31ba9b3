package wire

import "encoding/binary"

// strictFlag in a body's number of offences says that Body.StrictSince follows, in 8 bytes.
const strictFlag = 0x80

// AppendOffenceCount appends a body's number of offences, and its StrictSince unless that is 0.
func AppendOffenceCount(b []byte, offences int, strictSince uint64) []byte {
	if strictSince == 0 {
		return append(b, byte(offences))
	}
	return binary.BigEndian.AppendUint64(append(b, byte(offences)|strictFlag), strictSince)
}

// CutOffenceCount reads a result of AppendOffenceCount, given its first byte and all that follows. If
// that is malformed, offences exceeds EvidenceMax.
func CutOffenceCount(first byte, after []byte) (offences int, strictSince uint64, rest []byte) {
	if first&strictFlag == 0 || len(after) < 8 || binary.BigEndian.Uint64(after) == 0 {
		return int(first), 0, after
	}
	return int(first &^ strictFlag), binary.BigEndian.Uint64(after), after[8:]
}

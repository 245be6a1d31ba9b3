package hostrecord

import (
	"encoding/binary"
	"fmt"
)

// What follows the protocol's name in a key.
const (
	GenesisKey   = "/genesis"   // the Tip before the first height
	TipKey       = "/tip"       // the Tip after the last applied decision
	DecisionKeys = "/decision/" // height
	ProofKeys    = "/proof/"    // height; a decision whose payload the application keeps
)

// Key returns a protocol's key. Each number takes 8 bytes, so that keys sort by it.
func Key(protocol, name string, numbers ...uint64) []byte {
	key := append(append(make([]byte, 0, 64), protocol...), name...)
	for _, n := range numbers {
		key = binary.BigEndian.AppendUint64(key, n)
	}
	return key
}

// TableName returns the name under which the rules of an epoch store their state.
func TableName(protocol string, epoch uint64) string { return fmt.Sprintf("%s-%d", protocol, epoch) }

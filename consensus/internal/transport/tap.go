package transport

import (
	"context"

	"github.com/synodkit/synod/chain/cbor"
)

// Restate implements hosttap.Replica, for a simulated member that lies about its versions.
func (t *Transport) Restate(ctx context.Context, record []byte, epochs uint64) (restated []byte) {
	list, err := decodeStatements(record)
	if err != nil || t.versions == nil {
		return record
	}
	for _, s := range list {
		if s.author == t.versions.Self {
			s.Versions = Versions{Running: s.Supported, Ready: s.Supported, Supported: s.Supported, Epoch: s.Epoch + epochs}
			s.signature, err = t.versions.sign(ctx, statementPurpose, s.appendTo(nil))
			if err != nil {
				return record
			}
		}
		restated = cbor.AppendBytes(s.appendTo(appendID(restated, s.author)), s.signature)
	}
	return restated
}

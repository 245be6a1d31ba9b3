// Package lifeprotocol draws the parameters of the built-in protocols for the life-cycle campaign.
//
// # Concurrency
//
// It has no state of its own.
//
// # Errors
//
// It panics if a protocol refuses the drawn parameters, since all of them are within the documented ranges.
//
// # Limits
//
// The campaign's bounds assume a block in about two slots and finality within some tens of blocks. The
// package therefore draws neither rare leaders nor long epochs.
package lifeprotocol

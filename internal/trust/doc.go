// Package trust says how far a node relies on a peer. A validator's seat can be cheap, so a proven key
// alone earns a place, but no belief and no patience.
//
// A validator is light if the validators that outweigh it have over two thirds of the weight, and
// otherwise heavy. The heavy ones are therefore a quorum, and with equal weights all are heavy.
package trust

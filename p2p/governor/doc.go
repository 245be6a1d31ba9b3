// Package governor decides whom a node is connected to and whom it follows, and finds new peers when there are too few. It opens no session and judges no
// conduct: those are a node's and package p2p/peers'. Do not use it where others dial: it takes every connection that it has not opened for one that the peer wanted.
//
// # Concepts
//
// A peer is known (an address), connected, or active (it is followed). [Targets] say how many of each are wanted, and [Targets.Decide] is the whole policy:
// a pure function of a [View], one moment, to the next actions. A [Governor] is one loop that decides, acts, and waits until that moment has changed.
//
// Config.Roots is the bootstrap list, or a fixed list: with the zero Targets a governor keeps connected to the roots, has everybody followed who is
// connected, and looks for nobody else. Else it asks those it has dialled for addresses, dials some of them, and follows the best by the ledger's score; once
// every Targets.Churn the worst makes room for somebody else.
//
// # Whom an attacker can replace
//
// The roots never: they are dialled and followed whatever the targets say, so that a node with one honest root it can reach follows an honest peer. Of the rest:
//
//   - who connects to us can fill half of the active places, and by telling its own address half of what is known;
//   - who tells addresses can fill a quarter of what is known, and is asked only if we have dialled it;
//   - an address that somebody tells pushes out none that works, and is told to others only once it has been dialled with success: hearsay ends here;
//   - a false address costs [Governor] five dials at growing pauses.
//
// # Concurrency
//
// Run is one task, with one more for each dial and each question under way. Everything else may be called by any task.
//
// # Errors
//
// New names a field of Config. A peer that cannot be reached is an [Event], and is tried again after a growing pause.
//
// # Limits
//
// Targets.Known peers with up to four addresses each, which are dialled in turn,
// and one entry a connection. Dials at once: the roots and Targets.Established.
//
// # Sources
//
// Cardano's peer selection governor: targets, a pure decision in a loop, churn, and that quick answers are not rewarded.
package governor

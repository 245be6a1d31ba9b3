// Package peers keeps what a node knows about its peers' conduct and talk: the ledger of violations with who is refused, and the set of
// sessions, of which there is at most one a peer, protocol and direction. It neither dials nor decides whom to talk to.
//
// # Concepts
//
// [Ledger] takes every p2p.Violation in one transaction ([Ledger.Report] fits p2p.Conn.Report): the violation is remembered, the peer's score
// falls, and if that refuses the peer its disconnection is owed, all at one moment. [Ledger.Enforce] pays what is owed.
//
// A score goes from -100 to 20, and a stranger's is 0. Misconduct is a [Penalty] of a stated cost, usefulness a [Ledger.Credit]; both halve every
// Config.HalfLife. Below [RefusedAt] a peer is kept out, below [BannedAt] the score stands still for Config.BanFor first. So with the defaults:
//
//	a breach of a protocol                    refused for 12 h 23 min
//	one marked p2p.ErrUnproven                refused for 83 s after the last time
//	slowness, however often                   refused for 10 min after the last time
//	slowness at a score of 10 or more         forgiven once
//
// A connection that is lost never comes here, nor the silence of a peer that is not there any more: sessions report neither (package p2p).
//
// An identity costs nothing, so a breach also counts against the network that the peer speaks from (/24, or /48 of IPv6), if it is known
// ([Ledger.ReportFrom]): after three within a few minutes nobody may come from there ([Ledger.RefusedFrom]), for about as long. Networks that say nothing of
// who is there (loopback, link-local, private) are left out unless Config.Local is set.
//
// [Ledger.Restore] and [Ledger.Keep] let refusals outlive the process.
//
// [Sessions] makes the newest session of a peer, protocol and direction supplant the one before, whose stream is reset with
// p2p.CodeSupplanted: a peer that reconnects is not kept out by its own ghost.
//
// # Concurrency
//
// Any task may call anything. Queries take a transaction, commands a context.
//
// # Errors
//
// Reports, penalties and credits cannot fail. [Ledger.Restore] and [Ledger.Keep] return the store's errors; kept scores that cannot be read are one too. Who
// deletes their key begins anew, and refuses nobody at first.
//
// # Limits
//
// Config names them. Of violations the oldest is forgotten first, of scores the one nearest to 0. Of more than ScoresMax peers reported before
// Enforce gets to the first, the last are refused and not disconnected. A set of sessions is as large as the connections times the protocols that
// its node accepts.
//
// # Stored form
//
// At the key "peers/scores": canonical CBOR [1, peers, networks], each a list of [name, points below 0, Unix milliseconds until which they stand
// still]. It is written at most every 10 s; what is younger is lost with the process.
//
// # Sources
//
// Lighthouse's peer scores (range, half-life, thresholds) and Substrate's history of them (a fast decay makes bans toothless).
package peers

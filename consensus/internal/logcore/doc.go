// Package logcore is the consensus host's loop for crash-tolerant logs. It knows members by number
// and messages as values. Package host adds identities, encoding and streamed snapshots.
//
// # Concepts
//
// A [Core] runs a rule table that speaks package replog. It queues the table's messages per member,
// passes clients' requests in, applies committed entries to an [App] and answers the clients. It
// silences a leader whose disk has stalled.
//
// # Concurrency
//
// The rules and the App have a task each, so a slow App delays neither votes nor timers until its
// backlog is full. Methods may be called from any task unless they say otherwise.
//
// # Errors
//
// Requests fail with a *replog.RequestError, or with Config.ErrStopped after [Core.Stop].
//
// # Limits
//
// Clients wait while 1,024 requests or 64 MiB are queued. The rules get commands while less than twice
// Config.FlightBytes of them are unanswered; that limit is from 1 to 64 MiB. The rules wait while
// 64 MiB of entries are queued for the App. Of the messages that nobody takes, 1,024 are kept per member.
// With 16 commands in flight, further ones wait up to 5 ms to share a sync, if load has slowed commits by as much.
// The rules have at most 1,024 open reads. Further callers of [Core.Read] share the next one.
package logcore

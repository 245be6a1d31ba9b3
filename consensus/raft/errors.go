package raft

import "errors"

// ErrConfig says that a store contradicts the servers or the cluster that it is opened with.
var ErrConfig = errors.New("raft: configuration")

// ErrDataLost stops a server of [FixedProtocol] or [Table] whose store lacks entries that the server has
// acknowledged, because the store was emptied or restored from a backup. The error's text names the way out.
var ErrDataLost = errors.New("raft: this server has lost data")

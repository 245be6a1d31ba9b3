package assure

// listed gives the reasons for rules that never fire, and for conjuncts whose deletion breaks no
// promise. The models state safety; most of these conjuncts serve progress or save work.
func listed() map[string]string {
	const (
		disruption = "(a needless election may disturb a leader)"
		lease      = "(keeps a leader in office, and protects leases, which depend on clocks)"
		traffic    = "(more is sent than is needed)"
	)
	return map[string]string{
		"host: halted":       "(no server of a model loses data, and an invariant says that none halts)",
		"§6.4.1 leased read": "(leases depend on clocks, so only the simulations use them)",

		"§3.4 count/role = candidate":                 "(a late vote would count as an answer to the question before an election: one more that nobody needs)",
		"§3.4 vote/no leader is heard of, or it asks": lease,
		"§9.6 would vote/no leader is heard of":       disruption,
		"§9.6 would vote/term >= currentTerm":         disruption,
		"§9.6 ask before/a member":                    disruption,
		"§9.6 count/for this term":                    disruption,
		"§9.6 count/role = hopeful":                   "(what is counted in another role is forgotten when the next election begins)",
		"§6.2 forget the leader/election timeout":     "(a follower could not tell clients who leads)",
		"§3.4 heartbeat/role = leader":                "(a former leader would count rounds that it never sends)",
		"§3.6.2 commit/role = leader":                 "(only a sole member is a majority without leading)",

		"§3.5 propose/not handing over":    "(under load the target of a transfer might never catch up)",
		"§3.10 transfer/to another member": "(the request would time out instead of being declined)",
		"§3.10 hand over/all is committed": "(clients would not learn the outcome of their last commands)",

		"§5 InstallSnapshot/prev is forgotten":              traffic,
		"§5 received/of this snapshot":                      "(the action checks the index again before it moves the offset)",
		"host: postpone compaction/a server is catching up": "(the log would be compacted only when it is very long)",
		"host: halted/halted, and from a server":            "(every message would be dropped)",

		"data loss: announce servers with a log/role = leader": traffic,
		"data loss: candidate without a log/its log is empty":  traffic,
		"data loss: acknowledged entries/an acked notice":      "(the answers to snapshot pieces would be dropped)",
	}
}

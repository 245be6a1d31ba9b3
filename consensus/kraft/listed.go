package kraft

// listed gives the reason for each guard and cell that the models may not show to be necessary.
func listed() map[string]string {
	return map[string]string{
		"AcceptAddVoterRequest/has committed in this epoch":                  shownBy("TestVotersChangeOneAtATimeAfterACommit"),
		"HandleVoteRequest GrantPreVote/has no working leader or better log": "(liveness: pre-votes only prevent needless elections)",
		"HandleVoteRequest GrantVote/is a vote in this epoch":                shownBy("TestVotes"),
		"HandleVoteResponse/is of the kind asked for":                        shownBy("TestElection"),
		"EndQuorumEpoch/in this epoch":                                       shownBy("TestQuorumStateTransitions"),
		"AcceptFetchRequest/leads this epoch":                                shownBy("TestAnswersToFetches"),
		"DivergingFetchRequest/leads this epoch":                             shownBy("TestAnswersToFetches"),
		"HandleFetchResponse/follows this epoch":                             shownBy("TestStaleResponsesAreIgnored"),
		"HandleFetchResponse Diverging/answers the pending fetch":            shownBy("TestStaleResponsesAreIgnored"),
		"FetchSnapshot/answers the pending fetch":                            shownBy("TestStaleResponsesAreIgnored"),
		"host: answer reads/the inherited entries are committed":             shownBy("TestReadWaitsForTheFirstCommitOfTheEpoch"),
		"host: a long message is arriving":                                   "(liveness: it only restarts a timeout; see TestLongMessageCountsOnlyFromTheLeader)",
		"FetchSnapshot installed/beyond the high watermark":                  shownBy("TestSnapshotOfALaterEpochEndsThisOne"),
		"AcceptBeginQuorumRequest fenced/the epoch is over":                  "(a rejection only tells the sender's epoch and leader)",
		"host: read the tail":                                                "(the model of the host takes no backups)",
		"host: read/leads":                                                   "(liveness: the read would never be answered)",
		"host: transfer/is the leader's only one, to another voter":          "(liveness: safety does not depend on who tries to lead)",
		"host: answer reads/a quorum has confirmed the leader since":         shownBy("TestKnownBugs"),
	}
}

func shownBy(test string) string { return "(too rare for short walks; see " + test + ")" }

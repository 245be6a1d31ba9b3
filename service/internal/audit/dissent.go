package audit

// Dissent reports whether a member's state differs from that of at least half of all members, and of
// at least witnesses. all includes the member. The index is the first known one since it last agreed
// with a majority.
func Dissent(member []Digest, all [][]Digest, witnesses int) (index uint64, found bool) {
	for _, d := range member {
		var same, different int
		for _, other := range all {
			if sum, ok := sumAt(other, d.Index); ok && sum == d.Sum {
				same++
			} else if ok {
				different++
			}
		}
		if 2*same > len(all) {
			index, found = 0, false
		} else if !found && 2*different >= len(all) && different >= witnesses {
			index, found = d.Index, true
		}
	}
	return index, found
}

func sumAt(digests []Digest, index uint64) (uint64, bool) {
	for _, d := range digests {
		if d.Index == index {
			return d.Sum, true
		}
	}
	return 0, false
}

// Judge finds the member's newest digest at whose index a quorum of the voters has one and the same sum,
// and reports whether the member's differs. The index is 0 if there is no such digest.
func Judge(member []Digest, voters [][]Digest, quorum int) (index uint64, differs bool) {
	for i := len(member) - 1; i >= 0; i-- {
		d, votes := member[i], map[uint64]int{}
		for _, voter := range voters {
			sum, ok := sumAt(voter, d.Index)
			if !ok {
				continue
			}
			votes[sum]++
			if votes[sum] >= quorum {
				return d.Index, sum != d.Sum
			}
		}
	}
	return 0, false
}

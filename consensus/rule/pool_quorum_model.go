package rule

func (p *modelPool) modelBy(vs []valueID, tx *Tx, author Peer, slot slotID) []valueID {
	r := p.visible(tx, slot)
	if r == nil {
		return nil
	}
	if tx.acting && p.dense.unlisted[author] {
		p.needsList("a rule asks for a faulty author's values")
	}
	for _, e := range p.existing(make([]*entry, 0, 8), tx, r, int(author)) {
		if p.receives(tx, e) {
			vs = append(vs, e.value)
		}
	}
	return vs
}

func (p *modelPool) modelQuorums(vs []valueID, tx *Tx, slot slotID, weight uint64) []valueID {
	r := p.visible(tx, slot)
	if r == nil {
		return nil
	}
	facts, free := make([]*entry, 0, 16), uint64(0)
	for a, unlisted := range p.dense.unlisted {
		facts = p.existing(facts, tx, r, a)
		if unlisted {
			free += p.weight(Peer(a), slot)
		}
	}
	if free >= weight {
		p.needsList("the faulty alone make Quorums")
	}
	for _, value := range r.values {
		es, sum := make([]*entry, 0, 8), free
		for _, e := range facts {
			if e.first == value {
				es, sum = append(es, e), sum+p.weight(e.author, slot)
			}
		}
		if len(es) > 0 && sum >= weight && (!p.sp.partial(tx) || p.quorumArrived(r, es, weight)) {
			vs = append(vs, value.value)
		}
	}
	return vs
}

// quorumArrived chooses whether enough of es, the facts for one value, have arrived, and if so which.
func (p *modelPool) quorumArrived(r *row, es []*entry, weight uint64) bool {
	now, value := &p.sp.vec.now, es[0].first
	for a, unlisted := range p.dense.unlisted {
		if unlisted && r.unnamed[a].absent != now.instant {
			es = append(es, p.dense.entry(r, Peer(a), value.value))
		}
	}
	have, open, undecided := uint64(0), uint64(0), es[:0]
	for _, e := range es {
		w := p.weight(e.author, r.slot)
		if e.author == p.sp.self || p.sp.rank(&e.receipt) != 0 {
			have += w
		} else if e.absent != now.instant {
			open, undecided = open+w, append(undecided, e)
		}
	}
	switch {
	case have >= weight:
		return true
	case have+open < weight, value.absent == now.instant && weight >= value.missed && have == value.had:
		return false
	case !now.flip(true, p.quorumOdds(undecided, weight-have)):
		if now.records() {
			value.absent, value.missed, value.had = now.instant, weight, have
		}
		return false
	}
	for _, e := range undecided {
		w := p.weight(e.author, r.slot)
		if open -= w; have < weight && (have+open < weight || now.flip(true, now.odds(e, 0.7))) {
			have += w
			p.sp.setRank(&e.receipt, markReceived)
		}
	}
	return true
}

// quorumOdds returns the probability that facts of the missing weight have arrived among es.
func (p *modelPool) quorumOdds(es []*entry, missing uint64) float64 {
	now, sum := &p.sp.vec.now, uint64(0)
	if now.steered == nil {
		return now.arrival
	}
	for _, e := range es {
		if now.steered.arrived(e) {
			sum += p.weight(e.author, e.row.slot)
		}
	}
	return certain(sum >= missing)
}

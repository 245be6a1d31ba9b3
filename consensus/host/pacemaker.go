package host

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/gauge"
)

// Timeout returns how long the rules should wait for a round to succeed after so many have failed. It is
// Pace.Timeout, lengthened if a first round would have less than twice the time that recent proposals
// took to be built, fetched, validated and voted on. It never exceeds Pace.Max.
//
// A block that takes far longer than recent ones, such as one with a migration, lengthens it only for its height.
//
// Silent members do not lengthen it. Slow ones lengthen it for later heights only if they have the weight
// of Traits.Witness. That threshold does not apply to a slow block: once the Round of the rules' [View] is 4
// or more, a valid block of any member counts, even of a faulty one. If its validation takes longer than
// four timeouts, or a minute, the timeout grows by three to nine times that time until its height is
// applied. Where rounds go on across heights, as in Jolteon, ICC and Snowman, that needs no failed round.
// A block that this replica has built counts in every round. Set Pace.Max to bound the effect.
//
// The result changes while the rules run, so use it only to arm timers. Nothing is measured in a model,
// or with Traits.Forks or Traits.Merges.
func (e Epoch) Timeout(failed uint64) time.Duration {
	return capped(e.Pace, e.Pace.Timeout(failed)+e.delays.roundExtension())
}

// ProposalDelay returns how long after the start of a round a proposal is expected, without its body. It
// allows for a proposer that starts the round late, is measured as for [Epoch.Timeout], and is 0 at first.
func (e Epoch) ProposalDelay() time.Duration {
	if e.delays == nil {
		return 0
	}
	return capped(e.Pace, e.delays.proposal.Get())
}

// AwaitsOwnBuild reports whether a proposer should outwait its timeout: several rounds have failed, and the
// application is at work on its [Build] of this round. Other members can time a slow block only if it is
// proposed. It is false after a refusal, without Traits.AbandonsRounds, and in a model. Like [Epoch.Timeout]
// it changes while the rules run, so use it only to arm a timer again.
func (e Epoch) AwaitsOwnBuild() bool { return e.delays != nil && e.delays.building.Get() }

func capped(p consensus.Pacemaker, d time.Duration) time.Duration {
	if p.Max > 0 {
		return min(d, p.Max)
	}
	return d
}

// delays is what the pacemaker shares with other tasks. Nobody waits for it to change.
type delays struct {
	extra, proposal gauge.Duration
	repeatedExtra   gauge.Duration // what the repetitions of a slow block call for
	building        gauge.Flag     // set by the proposer
}

// extension returns what is added to each configured timeout.
func (d *delays) extension() time.Duration {
	if d == nil {
		return 0
	}
	return d.extra.Get()
}

// roundExtension returns what is added to the timeout of a round. Only that grows when a slow block is
// repeated. The timers for lost facts and for requests already outlast it, and would delay a recovery.
func (d *delays) roundExtension() time.Duration {
	if d == nil {
		return 0
	}
	return max(d.extra.Get(), d.repeatedExtra.Get())
}

// phase is a part of a round that is timed for each proposer.
type phase int

const (
	transferPhase phase = iota // fetching and validating the body
	votingPhase                // from this replica's last vote to the decision: about one message delay
	phases
)

const (
	// A sample counts for at most sampleGrowth first timeouts, so that one pause of the process has
	// little effect, and never for more than sampleMax.
	sampleGrowth = 4
	sampleMax    = time.Minute

	// A round allows slowMargin times the time of a slow block: to build it, to validate it, and for slower members.
	slowMargin = 3

	// The repetitions of a slow block count for at most repeatedMax times its time. Rounds also fail for
	// reasons that no timeout mends, such as refusals. Without a limit, an absent proposer would afterwards
	// cost as long as that outage has lasted.
	repeatedMax = 3

	// In the first quickRounds of a height, a member counts only its own slow block, and does not wait for it.
	// Each round starts a build at another member, so those of a small cluster all time it at once. In a
	// larger one that would take too long, so later rounds let all members time the proposer's block.
	// Rules whose rounds go on across heights are past quickRounds after their first few blocks.
	quickRounds = 4

	// A proposer's samples expire after sampleHeights, and sampleTurns more for each member.
	sampleHeights = 256
	sampleTurns   = 4
)

// pacemaker estimates how long a round with a correct proposer takes. It outlasts epochs.
type pacemaker struct {
	delays
	pace    consensus.Pacemaker
	members *consensus.Set
	witness consensus.Weight
	height  uint64

	build   time.Duration // of this replica
	builtAt uint64        // the height of that sample
	samples map[consensus.ID]sample
	lasting time.Duration // the extension that these samples give

	slow     time.Duration // see observeWork; 0 if no block is slow
	slowAt   uint64        // the height of that block
	repeated time.Duration // the sum of its repetitions
}

type sample struct {
	took   [phases]time.Duration
	height uint64
}

func newPacemaker(pace consensus.Pacemaker) *pacemaker {
	return &pacemaker{pace: pace, samples: map[consensus.ID]sample{}}
}

// advance names the applied height and the members that make the next decision.
func (p *pacemaker) advance(height uint64, members *consensus.Set, witness consensus.Weight) {
	p.height, p.members, p.witness = height, members, witness
	life := sampleHeights + sampleTurns*uint64(members.Len())
	maps.DeleteFunc(p.samples, func(_ consensus.ID, s sample) bool { return height-s.height > life })
	if height-p.builtAt > life { // a former leader, or a member with little weight, may never build again
		p.build = 0
	}
	if height >= p.slowAt {
		p.setSlow(0)
	}
	p.publish()
}

// sampleLimit returns the most that one sample counts for.
func (p *pacemaker) sampleLimit() time.Duration {
	timeout := min(cmp.Or(p.pace.First, p.pace.Step), sampleMax) + p.lasting
	return min(sampleGrowth*timeout, sampleMax)
}

// blend follows a rise at once and a fall by halves, since empty blocks often come between full ones.
func (p *pacemaker) blend(before, took time.Duration) time.Duration {
	return max(min(took, p.sampleLimit()), before/2)
}

// observeWork notes a block that takes longer than a sample may count for, such as one with a migration.
// Each round that is too short for it would have it built and validated again, so its time counts in full.
// That ends once its height is applied, or another block for that height has been quick. A block that is
// not trusted, since a faulty proposer alone may have made it slow, can only end it.
//
// observeWork reports whether the block is a repetition: a further slow block for that height.
func (p *pacemaker) observeWork(height uint64, took time.Duration, trusted bool) (repetition bool) {
	repetition = p.slow > 0 && height == p.slowAt && took >= p.slow/slowMargin
	switch {
	case height <= p.height: // the others have decided it meanwhile
	case trusted && repetition:
		p.slow = max(p.slow, took)
	case trusted && took > p.sampleLimit():
		p.slowAt = height
		p.setSlow(took)
	case height == p.slowAt && !repetition:
		p.setSlow(0)
	}
	p.publish()
	return repetition
}

// addRepetition lengthens the rounds of the slow block's height, since a member that the quorum needs
// may be several times slower than this one.
func (p *pacemaker) addRepetition(took time.Duration) {
	p.repeated = min(p.repeated+took, repeatedMax*p.slow)
	p.publish()
}

// setSlow replaces the slow block. It is not among its own repetitions, or each absent proposer would
// cost twice as much after the first of them.
func (p *pacemaker) setSlow(took time.Duration) {
	p.slow = took
	p.repeated = 0
}

// explainSlowBlock returns Status.Waiting for a replica that has done its own work on a slow block.
func (p *pacemaker) explainSlowBlock() string {
	if p.slow == 0 {
		return ""
	}
	return fmt.Sprintf("the application of the other members, since a block has taken %v here", p.slow.Round(time.Millisecond))
}

// explainMax says if Pace.Max keeps a first round shorter than the measured blocks call for. Such a
// stall may never end, although it looks like any other wait for a slow block.
func (p *pacemaker) explainMax() string {
	extension := p.roundExtension()
	wanted := p.pace.First + extension
	if p.pace.Max <= 0 || extension == 0 || wanted <= p.pace.Max {
		return ""
	}
	return fmt.Sprintf("TimeoutMax (Pace.Max) limits a round to %v, but blocks call for %v: if rounds keep failing, raise it instead of waiting",
		p.pace.Max, wanted.Round(time.Millisecond))
}

func (p *pacemaker) observeBuild(took time.Duration) {
	p.build, p.builtAt = p.blend(p.build, took), p.height
	p.publish()
}

func (p *pacemaker) observe(proposer int, of phase, took time.Duration) {
	id := p.members.At(proposer).ID
	s := p.samples[id]
	if of == votingPhase { // it includes any outage of the quorum
		took = min(took, max(2*s.took[of], cmp.Or(p.pace.First, p.pace.Step)))
	}
	s.took[of], s.height = p.blend(s.took[of], took), p.height
	p.samples[id] = s
	p.publish()
}

// observeAtLeast takes the time that an unfinished transfer has had.
func (p *pacemaker) observeAtLeast(proposer int, took time.Duration) {
	if took > p.samples[p.members.At(proposer).ID].took[transferPhase] {
		p.observe(proposer, transferPhase, took)
	}
}

// witnessed returns the longest time that the proposals of a correct member must have reached.
func (p *pacemaker) witnessed(of phase) time.Duration {
	type vote struct {
		took   time.Duration
		weight consensus.Weight
	}
	votes := make([]vote, 0, 16)
	for i := range p.members.Len() {
		m := p.members.At(i)
		votes = append(votes, vote{p.samples[m.ID].took[of], m.Weight})
	}
	slices.SortFunc(votes, func(a, b vote) int { return cmp.Compare(b.took, a.took) })
	var weight consensus.Weight
	for _, v := range votes {
		if weight += v.weight; weight >= p.witness {
			return v.took
		}
	}
	return 0
}

// publish counts two message delays for a round, so that its timeout has four. The proposal delay
// includes half a transfer, because a proposer that is still validating the previous block starts late.
// It does not grow with repetitions, since Algorand waits for it in every round.
func (p *pacemaker) publish() {
	message, transfer := p.witnessed(votingPhase), p.witnessed(transferPhase)
	round := p.build + transfer + 2*message
	p.lasting = max(2*round-p.pace.First, 0)
	p.extra.Set(max(p.lasting, slowMargin*p.slow))
	p.repeatedExtra.Set(slowMargin * p.repeated)
	p.proposal.Set(max(p.build+message+transfer/2, 2*p.slow)) // its proposer may first finish an earlier job
}

package blockfetch

import (
	"bytes"
	"iter"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

func TestWhichChainIsFetched(t *testing.T) {
	all := extended(nil, 6, 0, 0)
	fork, other := extended(all[:2], 2, 0, 1), extended(nil, 7, 0, 2)
	theirs := []peerState{{has: fork}}
	wanted := func(blocks []chain.Block) func(*Config) {
		return func(c *Config) { c.Wanted = func(*stm.Tx) chain.Tip { return fragment(blocks).Tip() } }
	}
	byProof := func(c *Config) {
		c.CompareHeaders = func(a, b *chain.Header) int { return bytes.Compare(a.Proof(), b.Proof()) }
	}
	shortest := func(c *Config) {
		byProof(c)
		c.Better = nil
		c.BetterChain = func(a, b chain.Fragment) bool { return a.Len() < b.Len() }
	}
	decisions{
		"the best comes first":       {among(peerState{has: fork}, peerState{has: other}, peerState{has: all}), "ask 1 for 1-7"},
		"then the next":              {among(peerState{has: fork}, peerState{has: other, owes: other}), "ask 0 for 1-4"},
		"from the end of ours":       {situation{ours: all[:2], peers: theirs}, "ask 0 for 3-4"},
		"from the fork":              {situation{ours: all[:3], peers: theirs}, "ask 0 for 3-4"},
		"none that does not meet":    {situation{ours: all, peers: []peerState{{has: other, anchor: 2}}}, "nothing"},
		"a worse one that is wanted": {situation{ours: all, peers: theirs, set: wanted(fork)}, "ask 0 for 3-4"},
		"no other worse one":         {situation{ours: all, peers: theirs, set: wanted(other)}, "nothing"},
		"better by CompareHeaders":   {situation{ours: all, peers: theirs, set: byProof}, "ask 0 for 3-4"},
		"equal by CompareHeaders":    {situation{ours: all[:3], peers: []peerState{{has: all}}, set: byProof}, "nothing"},
		"no header to compare":       {situation{peers: theirs, set: byProof}, "ask 0 for 1-4"},
		"better by BetterChain":      {situation{ours: other, peers: theirs, set: shortest}, "ask 0 for 1-4"},
		"worse by BetterChain":       {situation{ours: all[:3], peers: theirs, set: shortest}, "nothing"},
	}.check(t)
}

func TestWhereARangeEnds(t *testing.T) {
	all, large := extended(nil, 300, 0, 0), extended(nil, 40, 128<<10, 0)
	few := all[:6]
	fork := extended(few[:2], 5, 0, 1)
	decisions{
		"at 256 blocks":              {among(peerState{has: all}), "ask 0 for 1-256"},
		"at 1 MiB for a new peer":    {among(peerState{has: large}), "ask 0 for 1-8"},
		"after a second":             {among(peerState{has: large, answer: ms, rate: 256 << 10}), "ask 0 for 1-2"},
		"not by an old measurement":  {among(peerState{has: large, answer: ms, rate: 1, measured: time.Hour}), "ask 0 for 1-8"},
		"at 4 MiB":                   {among(peerState{has: large, answer: ms, rate: 1 << 40}), "ask 0 for 1-32"},
		"with the peer's chain":      {among(peerState{has: few, rtt: 2 * ms}, peerState{has: few[:2], rtt: ms}), "ask 1 for 1-2"},
		"before an invalid block":    {situation{invalid: few[3:4], peers: []peerState{{has: few}}}, "ask 0 for 1-3"},
		"before what another owes":   {among(peerState{has: few}, peerState{has: few, owes: few[3:]}), "ask 0 for 1-3"},
		"after a fork in a request":  {among(peerState{has: fork}, peerState{has: few, owes: few[:4]}), "ask 0 for 3-7"},
		"after what another owes":    {among(peerState{has: few}, peerState{has: few, owes: few[:2]}), "ask 0 for 3-6"},
		"with the request it hedges": {among(peerState{has: few}, peerState{owes: few[:2], asked: time.Second}, peerState{owes: few[2:]}), "ask 0 for 1-2"},
		"where more peers owe it": {
			among(peerState{has: few}, peerState{owes: few, asked: time.Second}, peerState{owes: few[4:], asked: time.Minute}), "ask 0 for 1-4"},
	}.check(t)
}

func TestOnlyBulkPeersAreAskedWhileFarBehind(t *testing.T) {
	all := extended(nil, 9, 0, 0)
	beside := func(has []chain.Block, third peerState) situation {
		return among(peerState{has: has, rtt: time.Minute}, peerState{owes: all[:1]}, peerState{owes: all[1:2]}, third)
	}
	third := peerState{owes: all[2:3], asked: time.Second}
	brought := beside(all, third)
	brought.here = all[2:3]
	begun := beside(all, peerState{owes: all[2:4]})
	begun.here = all[2:3]
	part := beside(all, third)
	part.peers[0].has = all[:5]
	part.peers[1].has = all
	decisions{
		"nine behind":              {beside(all, third), "wait 100ms"},
		"one's first body is here": {begun, "wait 100ms"},
		"a peer has only a part":   {part, "wait 100ms"},
		"eight behind":             {beside(all[:8], third), "ask 0 for 4-8"},
		"two are busy":             {beside(all, peerState{}), "ask 0 for 3-9"},
		"one is given up":          {beside(all, peerState{owes: all[2:3], asked: 3 * time.Second}), "ask 0 for 4-9"},
		"one was overtaken":        {beside(all, peerState{owes: all[1:2], asked: time.Second}), "ask 0 for 3-9"},
		"one's bodies are here":    {brought, "ask 0 for 4-9"},
	}.check(t)
}

func TestOnlyPeersThatHaveABodyAreAsked(t *testing.T) {
	all, large := extended(nil, 4, 0, 0), extended(nil, 1, 512<<10, 0)
	with := func(rtt time.Duration, anchor int) peerState { return peerState{has: all, rtt: rtt, anchor: anchor} }
	decisions{
		"the quickest of three":     {among(with(3*ms, 0), with(ms, 0), with(2*ms, 0)), "ask 1 for 1-4"},
		"the quickest reliable":     {among(peerState{has: all, rtt: ms, declined: ms}, with(3*ms, 0), with(2*ms, 0)), "ask 2 for 1-4"},
		"the quickest for its size": {among(peerState{has: large, rtt: ms}, peerState{has: large, answer: 9 * ms, rate: 1 << 30}), "ask 1 for 1-1"},
		"by a trimmed candidate":    {situation{ours: all[:2], peers: []peerState{with(2*ms, 0), {has: all[:3], anchor: 2, rtt: ms}}}, "ask 1 for 3-3"},
		"not below its anchor":      {among(with(2*ms, 0), peerState{has: all[:3], anchor: 2, rtt: ms}), "ask 0 for 1-4"},
		"nobody else has it":        {among(peerState{has: all, owes: all, asked: time.Minute}, peerState{has: extended(nil, 1, 0, 1)}), "ask 1 for 1-1"},
	}.check(t)
}

// A peer may owe a body for 100 ms and twice the time that the next one would take.
func TestPatienceFollowsTheNextPeer(t *testing.T) {
	empty, large := extended(nil, 1, 0, 0), extended(nil, 1, 512<<10, 0)
	next := func(has []chain.Block, p peerState) situation {
		p.has = has
		return among(peerState{owes: has, asked: 100 * ms}, p)
	}
	twice := func(age time.Duration) situation {
		return among(peerState{owes: empty, asked: time.Hour}, peerState{owes: empty, asked: age}, peerState{has: empty})
	}
	after := func(sum Account, age time.Duration) situation {
		return situation{account: sum, peers: []peerState{{owes: large, asked: age}, {has: large}}}
	}
	const hedged = "ask 1 for 1-1, 524288 bytes again"
	decisions{
		"a new peer":             {next(empty, peerState{}), "wait 200ms"},
		"a new peer's rate":      {next(large, peerState{}), "wait 1.2s"},
		"a round trip":           {next(empty, peerState{rtt: 7 * ms}), "wait 14ms"},
		"a measurement":          {next(large, peerState{rtt: ms, answer: 5 * ms, rate: 4 << 20, measured: time.Minute}), "wait 260ms"},
		"an old measurement":     {next(large, peerState{rtt: ms, answer: 5 * ms, rate: 4 << 20, measured: time.Minute + 1}), "wait 1.002s"},
		"a bad score":            {next(empty, peerState{score: -10}), "wait 300ms"},
		"a score outlasts it":    {next(empty, peerState{score: -10, answer: ms, measured: time.Hour}), "wait 300ms"},
		"a good score":           {next(empty, peerState{score: 10}), "wait 200ms"},
		"at most 3 s":            {next(empty, peerState{rtt: time.Minute}), "wait 2.9s"},
		"owed twice":             {twice(200 * ms), "wait 400ms"},
		"owed twice, lately":     {twice(150 * ms), "wait 50ms"},
		"within the free 2 MiB":  {after(Account{Again: 1536 << 10}, 2*time.Second), hedged},
		"beyond them":            {after(Account{Again: 1536<<10 + 1}, 2*time.Second), "wait 1s"},
		"within an eighth":       {after(Account{Again: 2 << 20, Brought: 4 << 20}, 2*time.Second), hedged},
		"beyond an eighth":       {after(Account{Again: 2 << 20, Brought: 4<<20 - 1}, 2*time.Second), "wait 1s"},
		"at last, at any cost":   {after(Account{Again: 1 << 40}, 3*time.Second), hedged},
		"the earliest wake wins": {among(peerState{owes: empty}, peerState{has: empty}, peerState{has: empty, rests: Declined, restLeft: time.Second}), "wait 100ms"},
	}.check(t)
}

func TestOnlyTheOldestMissingBodyIsHedged(t *testing.T) {
	all := extended(nil, 4, 1, 0)
	peers := func(age time.Duration) []peerState {
		return []peerState{{has: all, rtt: time.Second}, {owes: all[:2], asked: age}, {owes: all[2:], asked: time.Minute}}
	}
	decisions{
		"it is young":     {situation{peers: peers(0)}, "wait 100ms"},
		"it is not late":  {situation{peers: peers(time.Second), account: Account{Again: 1 << 40}}, "wait 2s"},
		"a part has come": {situation{peers: peers(time.Minute), here: all[:1]}, "ask 0 for 2-2, 1 bytes again"},
		"all have come":   {situation{peers: peers(time.Second), here: all[:2]}, "ask 0 for 3-4, 2 bytes again"},
	}.check(t)
}

func TestSlowPeerWaitsForAQuickOne(t *testing.T) {
	all := extended(nil, 9, 0, 0)
	slow := peerState{has: all[:8], answer: 200 * ms}
	quick := peerState{rtt: 24 * ms}
	large := peerState{has: extended(nil, 1, 512<<10, 0), answer: 300 * ms}
	decisions{
		"for a quarter of its time":  {among(slow, quick), "spare 0 for 50ms"},
		"and of its body's time":     {among(large, peerState{answer: ms, rate: 1 << 30}), "spare 0 for 200ms"},
		"not for one with less rate": {among(large, quick), "ask 0 for 1-1"},
		"not for one less quick":     {among(slow, peerState{rtt: 25 * ms}), "ask 0 for 1-8"},
		"not for a busy one":         {among(slow, peerState{rtt: ms, owes: all[8:]}), "ask 0 for 1-8"},
		"not for a guilty one":       {among(slow, peerState{rtt: ms, guilty: true}), "ask 0 for 1-8"},
		"not below 200 ms":           {among(peerState{has: all[:8], answer: 199 * ms}, quick), "ask 0 for 1-8"},
		"not if slow long ago":       {among(peerState{has: all[:8], answer: time.Second, rtt: time.Second, measured: time.Hour}, quick), "ask 0 for 1-8"},
		"not while far behind":       {among(peerState{has: all, answer: 200 * ms}, quick), "ask 0 for 1-9"},
		"until its rest ends":        {among(peerState{has: all[:8], answer: 200 * ms, rests: Spared, restLeft: ms}, quick), "wait 1ms"},
		"once for a tip":             {among(peerState{has: all[:8], answer: 200 * ms, rests: Spared}, quick), "ask 0 for 1-8"},
	}.check(t)
}

// Peer 0 is always the quicker of the two that can be asked.
func TestReliabilityOutweighsSpeed(t *testing.T) {
	one := extended(nil, 1, 0, 0)
	for name, c := range map[string]struct {
		quick, slow peerState
		late        int
		want        string
	}{
		"declined in the last minute": {peerState{declined: time.Minute}, peerState{}, 0, "1"},
		"declined before":             {peerState{declined: time.Minute + 1}, peerState{}, 0, "0"},
		"decliners take turns":        {peerState{declined: ms}, peerState{declined: time.Second}, 0, "1"},
		"the slow one has declined":   {peerState{}, peerState{declined: ms, opened: time.Hour}, 4, "0"},
		"one is late":                 {peerState{}, peerState{delivered: true}, 1, "0"},
		"two are late":                {peerState{}, peerState{delivered: true}, 2, "1"},
		"the quick one has delivered": {peerState{delivered: true}, peerState{opened: time.Hour}, 4, "0"},
		"both have delivered":         {peerState{delivered: true}, peerState{delivered: true, opened: time.Hour}, 4, "0"},
		"three are late":              {peerState{}, peerState{opened: time.Hour}, 3, "0"},
		"four are late":               {peerState{}, peerState{opened: time.Hour}, 4, "1"},
		"delivery before age":         {peerState{opened: time.Hour}, peerState{delivered: true}, 4, "1"},
	} {
		c.quick.has, c.slow.has = one, one
		c.quick.rtt, c.slow.rtt = ms, 2*ms
		late := slices.Repeat([]peerState{{owes: one, asked: time.Minute}}, c.late)
		got := among(append([]peerState{c.quick, c.slow}, late...)...).query(t, decided)
		require.Equal(t, "ask "+c.want+" for 1-1", got, name)
		got = among(append([]peerState{c.slow, c.quick}, late...)...).query(t, decided)
		require.Equal(t, "ask "+map[string]string{"0": "1", "1": "0"}[c.want]+" for 1-1", got, "%s, in the other order", name)
	}
}

func TestEssentialPeersAreAskedAsIfAlone(t *testing.T) {
	all, other := extended(nil, 2, 0, 0), extended(nil, 3, 0, 1)
	essential := peerState{has: all, essential: true, rtt: time.Second}
	decisions{
		"before a quicker peer":       {among(peerState{has: all}, essential), "ask 1 for 1-2"},
		"for what a public peer owes": {among(peerState{owes: all}, essential), "ask 1 for 1-2"},
		"before a better chain":       {among(peerState{has: other}, essential), "ask 1 for 1-2"},
		"beside a longer chain":       {among(peerState{has: extended(all, 9, 0, 0), anchor: 1}, essential), "ask 1 for 1-2"},
		"then the others":             {among(peerState{has: all}, peerState{essential: true}), "ask 0 for 1-2"},
		"a public request does not put off a hedge": {
			among(peerState{owes: all}, peerState{owes: all, asked: 90 * ms, essential: true}, essential), "wait 10ms"},
	}.check(t)
}

func TestOnlyAnIdleHolderOfAnInvalidBlockIsBlamed(t *testing.T) {
	all, other := extended(nil, 4, 0, 0), extended(nil, 3, 0, 1)
	with := func(peers ...peerState) situation { return situation{here: all[:2], invalid: all[2:3], peers: peers} }
	shorter := with(peerState{has: all, guilty: true}, peerState{has: all[:2]})
	shorter.here = nil
	shorter.peers[0].owes = all[:1]
	decisions{
		"the holder":               {with(peerState{}, peerState{has: other}, peerState{has: all}), "blame 2"},
		"not twice":                {with(peerState{has: all, guilty: true}, peerState{has: all[:3]}), "blame 1"},
		"not while it owes":        {with(peerState{has: all, owes: other}, peerState{has: all[:2]}), "nothing"},
		"other chains go on":       {with(peerState{has: all, guilty: true}, peerState{has: other}), "ask 1 for 1-3"},
		"a guilty peer is not due": {among(peerState{has: all, guilty: true}), "nothing"},
		"its valid part goes on":   {shorter, "ask 1 for 2-2"},
	}.check(t)
}

func TestPeersGivesEachReason(t *testing.T) {
	all := extended(nil, 9, 0, 0)
	s := among(peerState{has: all, owes: all[:1], asked: ms}, peerState{has: all, rests: Declined, restLeft: time.Second},
		peerState{has: all, rests: Spared, restLeft: 2 * time.Second}, peerState{has: all, guilty: true}, peerState{has: all}, peerState{})
	s.set = func(c *Config) { c.BulkPeers = 1 }
	require.Equal(t, "0: asked (-1ms); 1: has said not to have it (1s); 2: is slow (2s); 3: has an invalid block (0s); "+
		"4: enough others are busy (0s); 5: no better chain (0s); ", s.query(t, reasons))
	s = situation{ours: all, peers: []peerState{{}}, set: func(c *Config) {
		c.Candidates = func(*stm.Tx) iter.Seq2[p2p.PeerID, chain.Fragment] {
			return maps.All(map[p2p.PeerID]chain.Fragment{"0": {}})
		}
	}}
	require.Equal(t, "0: no better chain (0s); ", s.query(t, reasons), "the zero Tip is not wanted")
	asked := Peer{ID: "a", Why: Asked, From: all[1].Header.Tip(), To: all[4].Header.Tip(), At: time.Date(2000, 1, 1, 10, 20, 30, 0, time.UTC)}
	require.Equal(t, "a: asked for #2 to #5 since 10:20:30", asked.String())
	require.Equal(t, "a: undecided", Peer{ID: "a"}.String())
	require.NotEmpty(t, Reason(255).String())
}

// One process of Tendermint in one height: Algorithm 1 of Buchman, Kwon and Milosevic, "The latest
// gossip on BFT consensus" (arXiv:1807.04938). Rules have the numbers of its lines.
//
// Where the paper leaves a choice, rules fire in the order of their lines, for the earliest message.
// Only latePolka and noProposal are not in the paper.
module tendermint {
  type Message = { kind: str, sender: int, round: int, value: str, validRound: int }
  type Setup = { weights: List[int], proposers: List[int] }
  type Process = {
    id: int, round: int, step: str, decision: str,
    lockedValue: str, lockedRound: int, validValue: str, validRound: int,
    log: List[List[Message]], // by round: what it has sent and received
    scheduled: Set[str],      // the timeouts of this round
    sawPolka: bool,           // line 36 has fired in this round
    sent: Set[Message],       // since the last input
    fired: List[str],         // the same
  }

  pure def valid(v) = v != "invalid"
  pure def getValue(p: Process): str = if (p.id % 2 == 0) "a" else "b"

  pure def total(s: Setup): int = s.weights.foldl(0, (sum, w) => sum + w)
  pure def power(s: Setup, ms: List[Message]): int =
    ms.foldl(Set(), (senders, m) => senders.union(Set(m.sender))).fold(0, (sum, q) => sum + s.weights[q])
  pure def twoThirds(s, ms) = 3 * s.power(ms) > 2 * s.total()
  // f+1, where f is the greatest power below a third.
  pure def oneThird(s, ms) = s.power(ms) >= (s.total() - 1) / 3 + 1

  pure def messages(p: Process, kind: str, r: int): List[Message] = p.log[r].select(m => m.kind == kind)
  pure def votes(p: Process, kind: str, r: int, v: str): List[Message] = p.log[r].select(m => m.kind == kind and m.value == v)
  pure def proposals(p: Process, s: Setup, r: int): List[Message] =
    p.log[r].select(m => m.kind == "proposal" and m.sender == s.proposers[r])

  pure def note(p: Process, name: str): Process = { ...p, fired: p.fired.append(name) }
  pure def receive(p: Process, m: Message): Process = { ...p, log: p.log.replaceAt(m.round, p.log[m.round].append(m)) }
  pure def broadcast(p: Process, kind: str, v: str, vr: int): Process =
    pure val m = { kind: kind, sender: p.id, round: p.round, value: v, validRound: vr }
    { ...p.receive(m), sent: p.sent.union(Set(m)) }
  pure def vote(p: Process, kind: str, v: str): Process = { ...p.broadcast(kind, v, -1), step: kind }
  pure def schedule(p: Process, timeout: str): Process = { ...p, scheduled: p.scheduled.union(Set(timeout)) }

  // Lines 42 and 43 for the rounds that the process has left.
  pure def latePolka(p: Process, s: Setup): Process =
    range(0, p.round).foldl(p, (q, r) => {
      pure val ms = q.proposals(s, r).select(m => valid(m.value) and s.twoThirds(q.votes("prevote", r, m.value)))
      if (r <= q.validRound or ms == []) q else { ...q, validValue: ms[0].value, validRound: r }.note("late polka")
    })

  pure def startRound(p: Process, s: Setup, r: int): Process =
    pure val q = { ...p, round: r, step: "propose", scheduled: Set(), sawPolka: false }.latePolka(s)
    if (s.proposers[r] != p.id) q.schedule("propose")
    else if (q.validValue != "nil") q.broadcast("proposal", q.validValue, q.validRound).note("16")
    else q.broadcast("proposal", p.getValue(), q.validRound).note("18")

  pure def line22(p: Process, s: Setup): Process =
    pure val ms = p.proposals(s, p.round).select(m => m.validRound == -1)
    if (p.step != "propose" or ms == []) p
    else if (not(valid(ms[0].value))) p.vote("prevote", "nil").note("26 invalid")
    else if (p.lockedRound == -1) p.vote("prevote", ms[0].value).note("24 unlocked")
    else if (p.lockedValue == ms[0].value) p.vote("prevote", ms[0].value).note("24 locked value")
    else p.vote("prevote", "nil").note("26 locked")

  pure def line28(p: Process, s: Setup): Process =
    pure val ms = p.proposals(s, p.round).select(m =>
      m.validRound >= 0 and m.validRound < p.round and s.twoThirds(p.votes("prevote", m.validRound, m.value)))
    if (p.step != "propose" or ms == []) p
    else if (not(valid(ms[0].value))) p.vote("prevote", "nil").note("32 invalid")
    else if (p.lockedValue == ms[0].value) p.vote("prevote", ms[0].value).note("30 locked value")
    else if (p.lockedRound <= ms[0].validRound) p.vote("prevote", ms[0].value).note(if (p.lockedRound == -1) "30 unlocked" else "30 newer polka")
    else p.vote("prevote", "nil").note("32 locked")

  pure def line34(p: Process, s: Setup): Process =
    if (p.step == "prevote" and not(p.scheduled.contains("prevote")) and s.twoThirds(p.messages("prevote", p.round)))
      p.schedule("prevote").note("35")
    else p

  pure def line36(p: Process, s: Setup): Process =
    pure val ms = p.proposals(s, p.round).select(m => valid(m.value) and s.twoThirds(p.votes("prevote", p.round, m.value)))
    if (p.step == "propose" or p.sawPolka or ms == []) p
    else {
      pure val v = ms[0].value
      pure val q = if (p.step == "prevote") { ...p, lockedValue: v, lockedRound: p.round }.vote("precommit", v).note("38") else p.note("42 only")
      { ...q, validValue: v, validRound: p.round, sawPolka: true }
    }

  pure def line44(p: Process, s: Setup): Process =
    if (p.step == "prevote" and s.twoThirds(p.votes("prevote", p.round, "nil"))) p.vote("precommit", "nil").note("45") else p

  pure def line47(p: Process, s: Setup): Process =
    if (not(p.scheduled.contains("precommit")) and s.twoThirds(p.messages("precommit", p.round))) p.schedule("precommit").note("48") else p

  pure def line49(p: Process, s: Setup): Process =
    pure val ms = range(0, p.log.length()).foldl([], (found, r) =>
      found.concat(p.proposals(s, r).select(m => valid(m.value) and s.twoThirds(p.votes("precommit", r, m.value)))))
    if (ms == []) p else { ...p, decision: ms[0].value, step: "done" }.note(if (ms[0].round == p.round) "51" else "51 other round")

  pure def line55(p: Process, s: Setup): Process =
    pure val later = range(p.round + 1, p.log.length()).select(r => p.log[r] != [] and s.oneThird(p.log[r]))
    if (p.step == "done" or later == []) p else p.startRound(s, later[0]).note("56")

  // Line 67 without its timeout, in a round that has no proposal and in which no value can get a polka.
  pure def noProposal(p: Process, s: Setup): Process =
    if (p.step == "precommit" and p.proposals(s, p.round) == [] and p.round + 1 < p.log.length()
        and s.twoThirds(p.votes("prevote", p.round, "nil")) and s.twoThirds(p.messages("precommit", p.round)))
      p.startRound(s, p.round + 1).note("no proposal")
    else p

  // The scheduled timeouts whose conditions, in lines 58, 62 and 66, still hold.
  pure def timeouts(p: Process): Set[str] = p.scheduled.filter(t => p.step != "done" and (t == "precommit" or t == p.step))

  pure def onTimeout(p: Process, s: Setup, timeout: str): Process =
    if (timeout == "propose") p.vote("prevote", "nil").note("59")
    else if (timeout == "prevote") p.vote("precommit", "nil").note("63")
    else p.startRound(s, p.round + 1).note("67")

  pure def pass(p: Process, s: Setup): Process =
    if (p.step == "done") p else p.line22(s).line28(s).line34(s).line36(s).line44(s).line47(s).line49(s).line55(s).noProposal(s)

  // Fires rules until none holds. Only a new round can enable an earlier line, and an input begins at most one.
  pure def settle(p: Process, s: Setup): Process =
    pure val q = p.latePolka(s).pass(s)
    if (q.round == p.round) q else q.pass(s)

  pure def start(s: Setup, id: int): Process = {
    id: id, round: 0, step: "propose", decision: "nil", lockedValue: "nil", lockedRound: -1, validValue: "nil", validRound: -1,
    log: s.proposers.foldl([], (rounds, _) => rounds.append([])), scheduled: Set(), sawPolka: false, sent: Set(), fired: [],
  }.startRound(s, 0).settle(s)
}

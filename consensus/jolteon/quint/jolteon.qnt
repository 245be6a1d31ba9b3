// One replica of Jolteon: the rules Propose, Vote, Lock, Commit, Advance Round, and Timer and Timeout
// of Gelashvili and others, "Jolteon and Ditto" (arXiv:2106.10362).
//
// It differs from the paper where Synod does so on purpose:
//  1. Certificates travel as their signatures. A timeout counts once a QC as high as it reports is
//     known. A block gets a vote, and the chain of qc_high commits, once all ancestors have a known QC.
//  2. A replica joins f+1 timeouts of its round or a later one.
//  3. With Setup.orders it also sends and counts order votes, as Aptos does.
module jolteon {
  // A block is its chain. An element is ten times a round, plus a payload; payload 9 is invalid.
  type Block = List[int]
  type Message = { kind: str, sender: int, round: int, block: Block, high: int }
  type Setup = { weights: List[int], leader: int, orders: bool }
  type Replica = {
    id: int, rCur: int, rVote: int, rTimeout: int, qcHigh: Block, committed: Block,
    log: List[List[Message]], // by round: what it has sent and received
    certified: Set[Block],
    sent: Set[Message],       // since the last input
    fired: List[str],         // the same
  }

  pure def roundOf(b: Block): int = if (b == []) 0 else b[b.length() - 1] / 10
  pure def parent(b: Block): Block = b.slice(0, b.length() - 1)
  pure def valid(b: Block): bool = b[b.length() - 1] % 10 != 9
  pure def extends(b: Block, ancestor: Block): bool = b.length() >= ancestor.length() and b.slice(0, ancestor.length()) == ancestor

  pure def total(s: Setup): int = s.weights.foldl(0, (sum, w) => sum + w)
  pure def power(s: Setup, ms: List[Message]): int =
    ms.foldl(Set(), (senders, m) => senders.union(Set(m.sender))).fold(0, (sum, q) => sum + s.weights[q])
  pure def twoThirds(s, ms) = 3 * s.power(ms) > 2 * s.total()
  // f+1, where f is the greatest weight below a third.
  pure def oneThird(s, ms) = s.power(ms) >= (s.total() - 1) / 3 + 1

  pure def messages(p: Replica, kind: str, r: int): List[Message] = p.log[r].select(m => m.kind == kind)
  pure def hasSent(p: Replica, kind: str, r: int): bool = p.messages(kind, r).select(m => m.sender == p.id) != []
  pure def hasQuorum(p: Replica, s: Setup, kind: str, b: Block): bool = s.twoThirds(p.messages(kind, b.roundOf()).select(m => m.block == b))
  // Some TC of round r has no QC above that of b.
  pure def hasTC(p: Replica, s: Setup, r: int, b: Block): bool = s.twoThirds(p.messages("timeout", r).select(m => m.high <= b.roundOf()))
  pure def knowsChain(p: Replica, b: Block): bool =
    b.extends(p.committed) and p.committed.length().to(b.length()).forall(n => p.certified.contains(b.slice(0, n)))

  pure def note(p: Replica, name: str): Replica = { ...p, fired: p.fired.append(name) }
  pure def receive(p: Replica, s: Setup, m: Message): Replica =
    pure val q = { ...p, log: p.log.replaceAt(m.round, p.log[m.round].append(m)) }
    if (m.kind == "vote" and q.hasQuorum(s, "vote", m.block)) { ...q, certified: q.certified.union(Set(m.block)) } else q
  pure def send(p: Replica, s: Setup, kind: str, r: int, b: Block, high: int): Replica =
    pure val m = { kind: kind, sender: p.id, round: r, block: b, high: high }
    { ...p.receive(s, m), sent: p.sent.union(Set(m)) }

  pure def propose(p: Replica, s: Setup): Replica =
    if (s.leader != p.id or p.hasSent("proposal", p.rCur) or p.rTimeout == p.rCur) p
    else p.send(s, "proposal", p.rCur, p.qcHigh.append(10 * p.rCur), 0).note("Propose")

  pure def vote(p: Replica, s: Setup): Replica =
    pure val ms = p.messages("proposal", p.rCur).select(m => m.sender == s.leader and m.block.valid() and p.knowsChain(m.block.parent()))
    if (p.rCur <= p.rVote or ms == []) p
    else {
      pure val b = ms[0].block
      pure val voted = { ...p, rVote: p.rCur }.send(s, "vote", p.rCur, b, 0)
      if (p.rCur == b.parent().roundOf() + 1) voted.note("Vote by QC")
      else if (p.hasTC(s, p.rCur - 1, b.parent())) voted.note("Vote by TC")
      else p
    }

  pure def lock(p: Replica): Replica =
    p.certified.fold(p, (q, b) => if (b.roundOf() > q.qcHigh.roundOf()) { ...q, qcHigh: b }.note("Lock") else q)

  pure def commit(p: Replica, s: Setup): Replica =
    if (not(p.knowsChain(p.qcHigh))) p
    else range(p.committed.length() + 1, p.qcHigh.length() + 1).foldl(p, (q, n) => {
      pure val b = p.qcHigh.slice(0, n)
      if (s.orders and p.hasQuorum(s, "order vote", b)) { ...q, committed: b }.note("Commit by order votes")
      else if (b.roundOf() == b.parent().roundOf() + 1 and b.parent() != q.committed) { ...q, committed: b.parent() }.note("Commit")
      else q
    })

  pure def advanceByQC(p: Replica): Replica =
    if (p.qcHigh.roundOf() >= p.rCur) { ...p, rCur: p.qcHigh.roundOf() + 1 }.note("Advance by QC") else p
  pure def advanceByTC(p: Replica, s: Setup): Replica =
    if (p.hasTC(s, p.rCur, p.qcHigh)) { ...p, rCur: p.rCur + 1 }.note("Advance by TC") else p

  pure def timeOut(p: Replica, s: Setup): Replica =
    { ...p, rVote: p.rCur, rTimeout: p.rCur }.send(s, "timeout", p.rCur, [], p.qcHigh.roundOf())
  pure def onTimer(p: Replica, s: Setup): Replica = if (p.rTimeout < p.rCur) p.timeOut(s).note("Timeout") else p

  pure def join(p: Replica, s: Setup): Replica =
    pure val rounds = range(p.rCur, p.log.length()).select(r => r > p.rTimeout and p.log[r] != [] and s.oneThird(p.messages("timeout", r)))
    if (rounds == []) p else { ...p, rCur: rounds[0] }.timeOut(s).note("Join")

  pure def orderVote(p: Replica, s: Setup): Replica =
    pure val r = p.qcHigh.roundOf()
    if (s.orders and r > p.rTimeout and not(p.hasSent("order vote", r))) p.send(s, "order vote", r, p.qcHigh, 0).note("Order vote") else p

  pure def pass(p: Replica, s: Setup): Replica =
    p.lock().advanceByQC().orderVote(s).commit(s).join(s).advanceByTC(s).propose(s).vote(s)

  // Fires rules until none holds. Only a vote that completes a QC can enable an earlier rule.
  pure def settle(p: Replica, s: Setup): Replica =
    range(0, 4).foldl(p.pass(s), (q, _) => if (q.certified.exists(b => b.roundOf() >= q.rCur)) q.pass(s) else q)

  pure def start(s: Setup, id: int, rounds: int): Replica = {
    id: id, rCur: 1, rVote: 0, rTimeout: 0, qcHigh: [], committed: [], certified: Set([]),
    log: range(0, rounds).foldl([], (log, _) => log.append([])), sent: Set(), fired: [],
  }.settle(s)
}

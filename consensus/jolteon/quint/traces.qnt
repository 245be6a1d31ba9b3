// Random runs of four replicas, for quint_test.go. Either replica 3 is Byzantine, or all but replica 0
// are: that voids agreement, but takes the correct one through rare cases in few steps. One replica
// leads all rounds, so that the runs do not depend on an election.
module traces {
  import jolteon.* from "./jolteon"

  var setup: Setup
  var processes: List[Replica] // the correct ones
  var blocks: Set[Block]       // that Byzantine replicas have signed
  var last: { process: int, input: str, messages: List[Message] }

  pure val ROUNDS = 9
  pure val ALL = 0.to(3)

  action init = {
    nondet weights = Set([1, 1, 1, 1], [1, 2, 1, 1], [2, 1, 2, 1], [1, 5, 3, 4], [30, 30, 7, 33]).oneOf()
    nondet leader = 0.to(4).oneOf()
    nondet orders = Set(true, false).oneOf()
    nondet shape = 0.to(5).oneOf()
    val s = { weights: weights, leader: if (leader == 0) 0 else 3, orders: orders }
    all {
      setup' = s,
      processes' = range(0, if (shape == 0) 3 else 1).foldl([], (ps, id) => ps.append(s.start(id, ROUNDS + 3))),
      blocks' = Set([]),
      last' = { process: -1, input: "start", messages: [] },
    }
  }

  action happen(p: Replica, input: str, ms: List[Message], signed: Block): bool = all {
    setup' = setup,
    processes' = processes.replaceAt(p.id, p),
    blocks' = blocks.union(Set(signed)),
    last' = { process: p.id, input: input, messages: ms },
  }

  // What some senders can still give p: the correct their own message, and the Byzantine the forged
  // one. A host admits two values of one sender in a round and kind.
  def offers(p: Replica, senders: Set[int], forged: Message): List[Message] =
    senders.exclude(Set(p.id)).fold([], (ms, q) => {
      val known = p.messages(forged.kind, forged.round).select(m => m.sender == q)
      val said =
        if (q >= processes.length()) [{ ...forged, sender: q }]
        else processes[q].messages(forged.kind, forged.round).select(m => m.sender == q)
      ms.concat(said.select(m => known == [] or known.length() == 1 and known[0] != m))
    })

  action deliver(p: Replica, kind: str): bool = {
    nondet distance = 0.to(8).oneOf()
    nondet some = ALL.powerset().oneOf()
    nondet everyone = Set(true, false).oneOf()
    nondet payload = 0.to(7).oneOf()
    nondet whim = 0.to(5).oneOf()
    val near = p.rCur + (if (distance < 3) [-2, -1, 1][distance] else 0) - (if (kind == "order vote") 1 else 0)
    val r = if (near < 1) 1 else near
    nondet anyParent = blocks.filter(b => b.roundOf() < r).oneOf()
    val base = if (whim >= 3 and p.qcHigh.roundOf() < r) p.qcHigh else anyParent
    val fresh = base.append(10 * r + (if (payload == 0) 9 else payload))
    val seen = p.messages("proposal", r)
    val old = blocks.filter(b => b.roundOf() == r)
    // A Byzantine majority keeps to one block per round, as any quorum would.
    val alone = processes.length() == 1
    val rival = kind == "proposal" and seen != [] or not(alone) and whim == 0
    nondet b = (if (rival) Set(fresh) else if (old != Set()) old else if (seen != []) Set(seen[0].block) else Set(fresh)).oneOf()
    val forged = { kind: kind, sender: 0, round: r, block: b, high: 0 }
    val ms =
      if (kind == "proposal") p.offers(Set(setup.leader), forged)
      else p.offers(if (everyone) ALL else some, if (kind == "timeout") { ...forged, block: [], high: base.roundOf() } else forged)
    all {
      ms != [] and r <= ROUNDS,
      kind != "order vote" or setup.orders,
      kind != "proposal" or seen == [] or p.rVote >= r, // which of two waiting proposals is the first is open
      ms.foldl(p, (q, m) => q.receive(setup, m)).settle(setup).happen("messages", ms, if (kind == "timeout" or rival and alone) [] else b),
    }
  }

  action expire(p: Replica): bool = all { p.rTimeout < p.rCur, p.onTimer(setup).settle(setup).happen("timer", [], []) }

  // The paper has no crashes, so a restart must change nothing.
  action restart(p: Replica): bool = p.happen("restart", [], [])

  action step = all {
    processes.select(p => p.rCur >= ROUNDS) == [],
    nondet id = processes.indices().oneOf()
    val p = { ...processes[id], sent: Set(), fired: [] }
    any {
      p.deliver("proposal"), p.deliver("proposal"), p.deliver("proposal"), p.deliver("proposal"), p.deliver("proposal"),
      p.deliver("vote"), p.deliver("vote"), p.deliver("vote"), p.deliver("timeout"), p.deliver("timeout"), p.deliver("order vote"),
      expire(p), restart(p),
    },
  }

  val agreement = tuples(processes.indices(), processes.indices()).forall(((i, j)) =>
    processes[i].committed.extends(processes[j].committed) or processes[j].committed.extends(processes[i].committed))
}

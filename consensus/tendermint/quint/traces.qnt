// Random runs of four processes, for quint_test.go. Either process 3 is Byzantine, or all but
// process 0 are: that voids agreement, but takes the correct one through rare cases in few steps.
module traces {
  import tendermint.* from "./tendermint"

  var setup: Setup
  var processes: List[Process] // the correct ones
  var last: { process: int, input: str, messages: List[Message], timeouts: Set[str] }

  pure val ROUNDS = 8
  pure val ALL = 0.to(3)

  action init = {
    nondet weights = Set([1, 1, 1, 1], [1, 2, 1, 1], [2, 1, 2, 1], [1, 5, 3, 4], [30, 30, 7, 33]).oneOf()
    nondet draw = 0.to(4 ^ ROUNDS - 1).oneOf()
    nondet shape = 0.to(5).oneOf()
    val s = { weights: weights, proposers: range(0, ROUNDS).foldl([], (ps, r) => ps.append(draw / 4 ^ r % 4)) }
    all {
      setup' = s,
      processes' = if (shape == 0) [s.start(0), s.start(1), s.start(2)] else [s.start(0)],
      last' = { process: -1, input: "start", messages: [], timeouts: Set() },
    }
  }

  action happen(p: Process, input: str, ms: List[Message]): bool = all {
    setup' = setup,
    processes' = processes.replaceAt(p.id, p),
    last' = { process: p.id, input: input, messages: ms, timeouts: p.timeouts() },
  }

  // What some senders can still give p: the correct their own message, and the Byzantine the forged
  // one. A host admits two values of one sender in a round and kind.
  def offers(p: Process, senders: Set[int], forged: Message): List[Message] =
    senders.exclude(Set(p.id)).fold([], (ms, q) => {
      val known = p.messages(forged.kind, forged.round).select(m => m.sender == q)
      val said =
        if (q >= processes.length()) [{ ...forged, sender: q }]
        else processes[q].messages(forged.kind, forged.round).select(m => m.sender == q)
      ms.concat(said.select(m => known == [] or known.length() == 1 and known[0] != m))
    })

  // Mostly delivers what p waits for. A proposal comes with prevotes of its validRound.
  action deliver(p: Process): bool = {
    nondet distance = 0.to(11).oneOf()
    nondet anyKind = 0.to(8).oneOf()
    nondet anyValue = 0.to(11).oneOf()
    nondet some = ALL.powerset().oneOf()
    nondet everyone = Set(true, false).oneOf()
    val r = (p.round + ROUNDS + (if (distance < 4) [-1, 1, 1, 2][distance] else 0)) % ROUNDS
    nondet vr = (-1).to(if (r > p.round) p.round else r - 1).oneOf()
    val kind = if (anyKind < 3) ["proposal", "prevote", "precommit"][anyKind] else if (p.step == "propose") "proposal" else p.step
    val seen = p.proposals(setup, r)
    val v =
      if (kind == "proposal") ["a", "b", "a", "b", "c", "invalid"][anyValue % 6]
      else if (seen != [] and anyValue >= (if (kind == "prevote" or r != p.round) 4 else 11)) seen[0].value
      else if (kind == "prevote") ["nil", "nil", "a", "b"][anyValue % 4]
      else if (anyValue == 0) "c" else "nil" // a decision would end the run
    val senders = if (everyone) ALL else some
    val forged = { kind: kind, sender: 0, round: r, value: v, validRound: -1 }
    val ms =
      if (kind != "proposal") p.offers(senders, forged)
      else p.offers(Set(setup.proposers[r]), { ...forged, validRound: vr })
        .concat(if (vr < 0) [] else p.offers(senders, { ...forged, kind: "prevote", round: vr }))
    all { ms != [], r <= p.round + 2, ms.foldl(p, receive).settle(setup).happen("messages", ms) }
  }

  action expire(p: Process): bool = all {
    p.timeouts() != Set() and p.round + 1 < ROUNDS,
    nondet timeout = p.timeouts().oneOf()
    p.onTimeout(setup, timeout).settle(setup).happen(timeout, []),
  }

  // The paper has no crashes, so a restart must change nothing.
  action restart(p: Process): bool = p.happen("restart", [])

  action step = all {
    processes.select(p => p.step != "done" and p.round + 1 < ROUNDS) != [],
    nondet id = processes.indices().oneOf()
    val p = { ...processes[id], sent: Set(), fired: [] }
    any { deliver(p), deliver(p), deliver(p), deliver(p), deliver(p), deliver(p), deliver(p), deliver(p), expire(p), expire(p), restart(p) },
  }

  val agreement = processes.indices().map(i => processes[i].decision).exclude(Set("nil")).size() <= 1
}

package service

import (
	"github.com/synodkit/synod/service/internal/codec"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// newGroup makes the components of a replica and connects them. It starts nothing.
func newGroup(c Config, life *lifetime, a *applier, commands *codec.Schema) (*group, error) {
	if err := c.Admit.validate(commands); err != nil {
		return nil, err
	}
	s, err := newSettings(c)
	if err != nil {
		return nil, err
	}
	g := &group{settings: s, life: life, applier: a, build: newLocalBuild(s, commands)}
	g.sender = newSender(nil, c.Timeout, localBytesPerTimeout)
	g.sender.optionals = commands.Optionals(wire.NameBytesMax)
	g.throttle = throttle{stm.NewVar(backlog{}), a.meter.work, stm.NewVar(offers{})}
	g.assembleKnowledge()
	g.assembleOrdering()

	// These are the calls to later components. assembleOrdering has set the view's roster and the activator's orderer.
	g.sender.endpoint = g.server
	g.identity.uniform = g.admission.uniform
	g.quota.ping = g.prober.ping
	g.barriers.order = g.orderer.order
	a.guardCopy, a.claim = g.quota.guardCopy, g.quota.claimForMachine
	if a.hasOwnDatabase() {
		a.restoring = restoreMark{g.store}
	}
	return g, nil
}

// assembleKnowledge makes the components that hold what a member knows of itself and of the others.
func (g *group) assembleKnowledge() {
	s, a := g.settings, g.applier
	g.identity = &identityStore{
		settings: s, applier: a, build: g.build,
		current: stm.NewVar(new(identity)).Label("service identity"), lock: gate.NewSemaphore(1),
	}
	g.view = newClusterView(s, g.identity, g.sender.stopped, a.clock)
	g.links = &peerLinks{
		settings: s, view: g.view,
		pool:     wire.NewPool(s.config.Node.config.Network, s.name, s.digest),
		contacts: stm.NewVar[[]address](nil).Label("service contacts"),
	}
	g.quota = newQuota(s, g.view, a, g.throttle.backlog)
	g.fitness = newFitness(s, g.view, a, g.build, g.quota.own)
	g.runner = &hostRunner{settings: s, identity: g.identity, view: g.view, links: g.links, quota: g.quota, signer: stm.NewVar(statementSigner{})}
	g.announcer = &announcer{settings: s, applier: a, build: g.build, view: g.view, quota: g.quota, fitness: g.fitness, signer: g.runner.signer}
	g.rollout = rollout{
		log: s.traits.Log, supported: a.supported, active: a.active, clock: a.clock,
		identity: g.identity.current, view: g.view, announced: g.announcer.announced,
	}
	g.announcer.rollout = g.rollout
	g.vouchers = &voucherExchange{settings: s, identity: g.identity, view: g.view, links: g.links}
	g.prober = &prober{
		settings: s, identity: g.identity, view: g.view, links: g.links, quota: g.quota, vouchers: g.vouchers,
		signer: g.runner.signer, backlog: g.throttle.backlog,
	}
	g.reporter = &reporter{
		settings: s, applier: a, sender: g.sender, identity: g.identity, view: g.view, quota: g.quota,
		fitness: g.fitness, rollout: g.rollout, announcer: g.announcer, backlog: g.throttle.backlog,
	}
}

// assembleOrdering makes the orderer, and the components that have it order requests.
func (g *group) assembleOrdering() {
	s, a := g.settings, g.applier
	g.barriers = &barrierQueue{settings: s, view: g.view, explain: g.reporter.explain, next: stm.NewVar[*sharedBarrier](nil).Label("service barrier")}
	g.activator = &activator{settings: s, rollout: g.rollout, announcer: g.announcer, prober: g.prober, barriers: g.barriers, busy: gate.NewSemaphore(1)}
	g.admission = &admission{
		settings: s, applier: a, build: g.build, identity: g.identity, view: g.view, links: g.links, quota: g.quota,
		announcer: g.announcer, barriers: g.barriers, activator: g.activator,
		history: newTypeHistory(s.config.Version, a.active, g.identity.current),
	}
	if s.traits.Log {
		o := g.newLogOrderer()
		g.orderer, g.view.roster, g.activator.orderer = o, o, o
		a.time.slack = s.config.Timeout
	} else {
		o := g.newBlockOrderer()
		g.orderer, g.view.roster, g.activator.orderer = o, o.roster, o.attestations
		a.time.slack = attemptTimeouts * s.config.Timeout // a statement waits for a ping, and then for a block
	}
	g.backups = &backups{settings: s, applier: a, identity: g.identity, view: g.view, quota: g.quota, fitness: g.fitness, orderer: g.orderer}
	g.reclaimer = &spaceReclaimer{settings: s, applier: a, view: g.view, quota: g.quota, barriers: g.barriers, backups: g.backups}
	g.server = &server{
		settings: s, applier: a, build: g.build, identity: g.identity, view: g.view, links: g.links, fitness: g.fitness,
		announcer: g.announcer, vouchers: g.vouchers, barriers: g.barriers, admission: g.admission, orderer: g.orderer,
		reporter: g.reporter, leaving: g.life.leaving,
	}
}

func (g *group) newLogOrderer() *logOrderer {
	return &logOrderer{
		settings: g.settings, applier: g.applier, sender: g.sender, throttle: g.throttle, identity: g.identity, view: g.view,
		links: g.links, quota: g.quota, fitness: g.fitness, runner: g.runner, prober: g.prober, barriers: g.barriers,
		activator: g.activator, admission: g.admission,
		reign: stm.NewVar(reign{}).Label("service leader"), leaderWrites: gate.NewSemaphore(leaderWriteBytes),
	}
}

func (g *group) newBlockOrderer() *blockOrderer {
	s, a := g.settings, g.applier
	o := &blockOrderer{
		settings: s, applier: a, build: g.build, throttle: g.throttle, identity: g.identity, view: g.view, quota: g.quota,
		fitness: g.fitness, runner: g.runner, barriers: g.barriers, admission: g.admission,
		pending: newItemPool(g.throttle.offered),
	}
	o.roster = &blockRoster{
		settings: s, applier: a, identity: g.identity, view: g.view,
		membership: stm.NewVar(membership{}).Label("service members"), returning: stm.NewVar(false), departures: stm.NewVar[map[ID]uint64](nil),
	}
	o.submitter = &submitter{
		settings: s, applier: a, view: g.view, links: g.links, admission: g.admission, pending: o.pending,
		clockOffer: stm.NewVar(clockItem{}),
	}
	o.attestations = &attestationKeeper{
		settings: s, applier: a, build: g.build, view: g.view, announcer: g.announcer, barriers: g.barriers,
		submitter: o.submitter, signer: g.runner.signer,
	}
	o.approver = &approver{
		settings: s, applier: a, view: g.view, barriers: g.barriers, roster: o.roster, submitter: o.submitter,
		changing: gate.NewSemaphore(1), intent: stm.NewVar[*intent](nil), removals: stm.NewVar[[]*parsedChange](nil),
	}
	o.seeder = &seeder{settings: s, applier: a, identity: g.identity, view: g.view, links: g.links, roster: o.roster, lacksSeed: stm.NewVar(false)}
	o.app = &blockApp{
		settings: s, applier: a, build: g.build, identity: g.identity, admission: g.admission, pending: o.pending,
		roster: o.roster, submitter: o.submitter, attestations: o.attestations, seeder: o.seeder,
		backingUp: gate.NewSemaphore(1),
	}
	return o
}

// registration returns what the node may know of this group.
func (g *group) registration() *registration {
	return &registration{
		group: g.config.Group, name: g.name, digest: g.digest, life: g.life,
		identity: g.identity.current, contacts: g.links.contacts,
		knows: g.server.knows, acceptVoucher: g.vouchers.accept, serve: g.server.serve,
	}
}

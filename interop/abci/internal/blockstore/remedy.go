package blockstore

// CorruptRemedy says how a node returns whose store is corrupt.
const CorruptRemedy = "move that directory aside, empty the application, and start once with VoteFrom (--vote-from) " +
	"well above the network's last decision"

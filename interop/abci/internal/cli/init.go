package cli

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"
	"github.com/spf13/cobra"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
)

const (
	nodesMax     = 100
	portsPerNode = 10
	genesisPower = 10
)

type initOptions struct {
	home, chainID, consensus, binary string
	validators, fullNodes, port      int
}

func initCommand(protocols catalog.Catalog) *cobra.Command {
	o := initOptions{validators: 1}
	c := &cobra.Command{
		Use: "init", Short: "Write the keys, genesis and settings of a local network",
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c, protocols) },
	}
	o.addFlags(c, protocols)
	return withHome(c, &o.home, "a new directory, for node0, node1 and so on")
}

func (o *initOptions) addFlags(c *cobra.Command, protocols catalog.Catalog) {
	c.Flags().StringVar(&o.binary, "binary", "", "the program of a Cosmos SDK chain, which then writes the keys and the genesis")
	c.Flags().IntVar(&o.port, "port", defaultPort, "the first port; each node has the next ten")
	c.Flags().StringVar(&o.chainID, "chain-id", "synod-abci", "name of the chain")
	c.Flags().StringVar(&o.consensus, "consensus", settingsAt(defaultPort).Consensus, "one of "+protocolNames(protocols))
	c.Flags().IntVar(&o.validators, "validators", o.validators, "nodes that are in the genesis")
	c.Flags().IntVar(&o.fullNodes, "full-nodes", 0, "further nodes")
}

func (o initOptions) nodes() int            { return o.validators + o.fullNodes }
func (o initOptions) nodeHome(i int) string { return filepath.Join(o.home, fmt.Sprint("node", i)) }
func (o initOptions) nodePort(i int) int    { return o.port + portsPerNode*i }

// snowmanValidators is the fewest validators with which Snowman survives a failure.
const snowmanValidators = 5

func (o initOptions) tooFewForSnowman() bool {
	return o.consensus == "snowman" && o.validators < snowmanValidators
}

func (o initOptions) run(c *cobra.Command, protocols catalog.Catalog) (err error) {
	if _, err := lookUp(protocols, o.consensus); err != nil {
		return err
	}
	if o.validators < 1 || o.fullNodes < 0 || o.fullNodes > nodesMax-o.validators {
		return fmt.Errorf("--validators %d and --full-nodes %d: want at least 1 and 0, and at most %d together", o.validators, o.fullNodes, nodesMax)
	}
	if last := math.MaxUint16 - portsPerNode*o.nodes(); o.port < 1 || o.port > last {
		return fmt.Errorf("--port %d: want 1 to %d", o.port, last)
	}
	if entries, err := os.ReadDir(o.home); len(entries) > 0 || o.home == "" || err != nil && !os.IsNotExist(err) {
		return fmt.Errorf("--home %q: want a new or empty directory", o.home)
	}
	if o.tooFewForSnowman() {
		fmt.Fprintf(c.ErrOrStderr(), "under snowman, one stopped validator halts a network of %d: use %d validators or more\n", o.validators, snowmanValidators)
	}
	if o.binary == "" {
		err = o.initPlain()
	} else {
		err = o.initSDK(c.Context())
	}
	if err == nil {
		err = o.hideSecrets()
	}
	for i := range o.nodes() {
		if err != nil {
			_ = os.RemoveAll(o.nodeHome(i)) // so that the command can be repeated
			continue
		}
		s, rest := settingsAt(o.nodePort(i)), ""
		if o.binary != "" {
			rest = fmt.Sprintf(", REST http://127.0.0.1:%d", o.nodePort(i)+3)
		}
		fmt.Fprintf(c.OutOrStdout(), "%s: application %s, RPC http://%s%s\n", o.nodeHome(i), s.App, s.RPC, rest)
	}
	return err
}

func (o initOptions) initPlain() error {
	genesis, keys := blocks.GenesisDoc{ChainID: o.chainID}, make([]storedKey, o.nodes())
	var peers []string
	for i := range keys {
		key := ed25519.GenPrivKey()
		keys[i] = storedKey{key.PubKey().Address(), key.PubKey(), key}
		id, err := peerID(key.PubKey().Bytes())
		if err != nil {
			return err
		}
		if i < o.validators {
			genesis.Validators = append(genesis.Validators, types.GenesisValidator{PubKey: key.PubKey(), Power: genesisPower})
		}
		peers = append(peers, fmt.Sprintf("%s/p2p/%s", settingsAt(o.nodePort(i)).Listen, id))
	}
	if err := genesis.ValidateAndComplete(); err != nil {
		return err
	}
	for i, key := range keys {
		s, home := settingsAt(o.nodePort(i)), o.nodeHome(i)
		s.Consensus, s.Peers = o.consensus, peers[:i] // a connection serves both of its ends
		err := cmp.Or(createJSON(filepath.Join(home, keyFile), key), createJSON(filepath.Join(home, genesisFile), genesis),
			createJSON(filepath.Join(home, settingsFile), s))
		if err != nil {
			return err
		}
	}
	return nil
}

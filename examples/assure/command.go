package main

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/decimal"
	"github.com/synodkit/synod/internal/usage"
)

// execute runs the command and returns its exit code.
func execute(ctx context.Context, protocols catalog.Catalog, args []string, stdout, stderr io.Writer) int {
	protocols = protocols.Where(func(e catalog.Entry) bool { return e.Check != nil })
	var name, shard string
	var o host.CheckOptions
	var limit time.Duration
	c := &cobra.Command{
		Use:           "assure",
		Short:         "What is known of a protocol's rules, and how",
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			e, err := protocols.Lookup(name)
			if err != nil {
				return fmt.Errorf("assure: --family: %w", err)
			}
			if o.Seeds < 0 {
				return fmt.Errorf("assure: --seeds is %d, and must be at least 0", o.Seeds)
			}
			if o.Shard, o.Shards, err = parseShard(shard); err != nil {
				return err
			}
			if limit < 0 {
				return fmt.Errorf("assure: --timeout is %v, and must be at least 0", limit)
			}
			ctx := cmd.Context()
			if limit > 0 {
				var cancel context.CancelFunc
				ctx, cancel = env.WithTimeout(ctx, limit)
				defer cancel()
			}
			return e.Check(ctx, cmd.OutOrStdout(), o)
		},
	}
	c.Flags().StringVar(&name, "family", "tendermint", "the protocol: "+strings.Join(protocols.Names(), ", "))
	c.Flags().StringVar(&o.Drop, "drop", "", "delete this conjunct, RULE/CONJUNCT, and look for the harm")
	c.Flags().IntVar(&o.Seeds, "seeds", 5, "of each network in trouble: thousands take hours")
	c.Flags().BoolVar(&o.Long, "long", false, "also check the large models")
	c.Flags().StringVar(&shard, "shard", "0/1", "I/N: run the seeds that are I modulo N; only shard 0 checks the models")
	c.Flags().StringVar(&o.Network, "network", "", "run only the simulation of this name, such as adversary")
	c.Flags().DurationVar(&limit, "timeout", 0, "stop after this time with an incomplete verdict; 0 leaves only the limits on seeds, states and steps")
	decimal.Flags(c)
	c.SetArgs(args)
	c.SetOut(stdout)
	c.SetErr(stderr)
	if _, err := usage.Execute(ctx, c); err != nil {
		fmt.Fprintln(stderr, err)
		return 1
	}
	return 0
}

func parseShard(s string) (shard, shards int, err error) {
	i, n, _ := strings.Cut(s, "/")
	if shard, err = strconv.Atoi(i); err == nil {
		shards, err = strconv.Atoi(n)
	}
	if err != nil || shard < 0 || shard >= shards {
		return 0, 0, fmt.Errorf("assure: --shard is %q, and must be I/N with 0 <= I < N", s)
	}
	return shard, shards, nil
}

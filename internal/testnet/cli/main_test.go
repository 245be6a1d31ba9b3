package cli_test

import (
	"context"
	"flag"
	"os"
	"testing"

	"github.com/synodkit/synod/internal/testnet/cli"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/registry/registrytest"
)

// childMark tells a process of this test binary that it is to be the program itself: that is how tests start nodes as processes.
const childMark = "SYNOD_TESTNET_CHILD"

func TestMain(m *testing.M) {
	if kind := os.Getenv(cli.WalletMark); kind != "" {
		os.Exit(cli.Report(kind, cli.RunWallet(context.Background(), kind, os.Args[1:]), os.Stderr))
	}
	if os.Getenv(cli.DonorMark) != "" {
		cli.Main(cli.DonorApp())
	}
	if os.Getenv(childMark) != "" {
		cli.Main(cointest.App())
	}
	if err := os.Setenv(childMark, "1"); err != nil { // every process started from here on is one
		panic(err)
	}
	if err := flag.Set("test.parallel", "8"); err != nil { // the parallel tests mostly wait for slots
		panic(err)
	}
	registrytest.NoLeaks(m)
}

package cli

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/internal/testnet/display"
)

// version is what the Go toolchain has recorded about this program.
type version struct {
	Name     string `json:"name"`
	Version  string `json:"version"`
	Revision string `json:"revision,omitempty"`
	Synod    string `json:"synod"`
	Go       string `json:"go"`

	newestLedger *uint32
}

func (v version) String() string {
	return fmt.Sprintf("%s %s (synod %s, %s)", v.Name, v.Version, v.Synod, v.Go)
}

func (v version) page() *display.Page {
	page := new(display.Page)
	page.Line("%s", v)
	page.Field("Ledger", ledgerVersions(v.newestLedger))
	return page
}

func (p *program) version() version {
	v := version{Name: p.app.Name, Version: "unknown", Synod: process.Version(), Go: runtime.Version()}
	v.newestLedger = p.app.NewestVersion
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return v
	}
	v.Version = cmp.Or(info.Main.Version, v.Version)
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			v.Revision = s.Value
		}
	}
	return v
}

func (p *program) newVersion() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use: "version", Short: "Show the versions of this program, Synod and Go", Args: noArguments,
		RunE: func(*cobra.Command, []string) error { return show(p.stdout, p.version(), asJSON) },
	}
	jsonFlag(cmd, &asJSON)
	return cmd
}

package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/testnet/roster"
)

func (p *program) newValidators() *cobra.Command {
	var base string
	var asJSON bool
	cmd := &cobra.Command{Use: "validators", Short: "Show the validators, their states and their weights", Args: noArguments}
	nodeFlag(cmd, &base)
	jsonFlag(cmd, &asJSON)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return withNode(base, func(n *api.Client) error {
			if !asJSON && display.ForPeople(p.stdout) {
				all, err := roster.Read(cmd.Context(), n)
				if err != nil {
					return err
				}
				return rosterPage(p.app, all).Print(p.stdout)
			}
			seats, err := api.Get[api.Validators](cmd.Context(), n, "/validators")
			if err != nil {
				return err
			}
			return show(p.stdout, seatLines(seats), asJSON)
		})
	}
	return cmd
}

// seatLines is the form for programs, which count its validators as the seats.
type seatLines api.Validators

func (s seatLines) String() string {
	lines := []string{fmt.Sprintf("epoch %d set %v", s.Epoch, s.Hash)}
	for _, v := range s.Validators {
		lines = append(lines, api.Printable(fmt.Sprintf("%s %s weight %d", v.Name, v.Address, v.Weight)))
	}
	return strings.Join(lines, "\n")
}

// rosterPage gives the addresses a table of their own, since a whole one leaves no room for the states.
func rosterPage(a *app.App, r roster.Roster) *display.Page {
	var states, addresses [][]string
	for _, v := range r.Validators {
		var weight, share string
		if v.Weight > 0 {
			weight, share = display.Number(v.Weight), percentOf(v.Weight, r.Weight)
		}
		remark := v.Remark
		if remark == "" && v.State == roster.Absent && !v.LastSeen.IsZero() {
			remark = "last seen " + display.Time(v.LastSeen)
		}
		states = append(states, []string{v.Name, string(v.State), weight, share, remark})
		addresses = append(addresses, []string{v.Name, cmp.Or(a.ChecksumAddress(v.Address), v.Address)})
	}
	spare := "unknown"
	if r.Spare != nil {
		spare = display.Number(*r.Spare) + " of " + display.Number(r.Voting)
	}

	page := new(display.Page)
	page.Line("%s", r.Summary)
	page.Line("%s", strings.TrimSpace("Weight that may still fail: "+spare+". "+r.Alarm))
	page.Blank()
	page.Table([]string{"Validator", "State", "Weight", "Share", "Remark"}, states)
	for _, note := range r.Notes {
		page.Blank()
		page.Line("%s", note)
	}
	page.Blank()
	page.Table([]string{"Validator", "Address"}, addresses)
	page.Blank()
	page.Whole("Hash of the set", r.Hash.String())
	return page
}

func percentOf(part, whole uint64) string {
	return fmt.Sprintf("%.1f%%", 100*float64(part)/float64(whole))
}

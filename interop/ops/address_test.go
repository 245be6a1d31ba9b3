//go:build linux

package ops

import (
	"strings"
	"testing"

	"github.com/synodkit/synod/internal/netns"
)

func TestBrowserChecksumAddresses(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	const ( // the example of docs/formats.md
		hex         = unusedAddress
		checksummed = "synod1emxp2p7urhwh99v4rs5s3z8sjkkmjpzdrdead9hxmur966pm6n7q98lsax"
	)
	mistyped := strings.Replace(checksummed, "q", "p", 1)
	p := open(t, start(t, program("synod"), "up", "--nodes", "1", "--slot", "500ms").printed(t, dashboardLine))
	p.shows("#arguments small", `^address\|uint64$`)
	p.fill("[data-field=amount]", "7")
	for _, wrong := range [][2]string{{mistyped, "fails its checksum"}, {"S" + checksummed[1:], "upper and lower"}, {"z" + checksummed[1:], "begins with synod1"}} {
		p.fill("[data-field=to]", wrong[0])
		p.click("#send button")
		p.shows("#sent .bad", wrong[1])
	}
	p.fill("[data-field=to]", hex)
	p.click("#send button")
	p.shows("#sent", "may hide a typing mistake")
	p.fill("[data-field=to]", checksummed)
	p.click("#send button")
	p.shows("#sent", "succeeded in block")
	p.click("#sent a")
	p.shows("#page", `tosynod1emxp2p…lsax.*nonce0\D`)

	for _, form := range []string{checksummed, hex} {
		p.search(mistyped)
		p.shows("#page .bad", "fails its checksum")
		p.search(form)
		p.shows("#page", "Address"+checksummed+"In hexadecimal"+hex+`Balance7\D`)
	}
	p.search("bank.balances/" + checksummed)
	p.shows("#page", `Value7\D`)
	p.search("bank.balances")
	p.shows("#page td[data-label=Key]", checksummed)
}

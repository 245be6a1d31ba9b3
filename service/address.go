package service

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	libp2ppeer "github.com/libp2p/go-libp2p/core/peer"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/service/internal/wire"
)

// address is where a member is.
type address struct {
	id   ID
	text string // as the user wrote it
	dial string // for p2p.Network.Connect
}

// addressParser reads the addresses of one kind of network.
type addressParser func(text string) (address, error)

// parserFor returns the parser for a network, or for libp2p if that is nil.
func parserFor(network p2p.Network) addressParser {
	if network == nil {
		return parseLibp2pAddress
	}
	if _, ok := network.Transport().(*libp2p.Network); ok {
		return parseLibp2pAddress
	}
	return parsePlainAddress
}

func (parse addressParser) all(texts []string) (addresses []address, _ error) {
	for _, text := range texts {
		if len(text) > wire.NameBytesMax || !utf8.ValidString(text) {
			return nil, fmt.Errorf("address %.40q has %d bytes, it must be text of at most %d", text, len(text), wire.NameBytesMax)
		}
		a, err := parse(strings.TrimSpace(text))
		if err != nil {
			return nil, fmt.Errorf("address %q: %w", text, err)
		}
		if _, twice := findAddress(addresses, a.id); twice {
			return nil, fmt.Errorf("%s is listed twice", a.id)
		}
		addresses = append(addresses, a)
	}
	return addresses, nil
}

func findAddress(addresses []address, id ID) (address, bool) {
	if i := slices.IndexFunc(addresses, func(a address) bool { return a.id == id }); i >= 0 {
		return addresses[i], true
	}
	return address{}, false
}

// parsePlainAddress reads "ID@ADDRESS", or an ID that is its own address.
func parsePlainAddress(text string) (address, error) {
	id, dial, _ := strings.Cut(text, "@")
	if id == "" {
		return address{}, errors.New("it has no ID")
	}
	return address{ID(id), text, cmp.Or(dial, id)}, nil
}

func parseLibp2pAddress(text string) (address, error) {
	full := text
	if id, hostPort, ok := strings.Cut(text, "@"); ok {
		if _, err := publicKeyOf(ID(id)); err != nil {
			return address{}, err
		}
		place, err := multiaddressOf(hostPort)
		if err != nil {
			return address{}, err
		}
		full = place + "/p2p/" + id
	}
	info, err := libp2ppeer.AddrInfoFromString(full)
	if err != nil || len(info.Addrs) == 0 {
		return address{}, errors.New("expected ID@HOST:PORT, or a multiaddress that ends in /p2p/ID")
	}
	return address{ID(info.ID.String()), text, info.Addrs[0].String() + "/p2p/" + info.ID.String()}, nil
}

// multiaddressOf converts "HOST:PORT" to a TCP multiaddress, and leaves a multiaddress as it is.
func multiaddressOf(hostPort string) (string, error) {
	if strings.HasPrefix(hostPort, "/") {
		return hostPort, nil
	}
	name, digits, err := net.SplitHostPort(hostPort)
	if err != nil {
		return "", err
	}
	port, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return "", fmt.Errorf("the port is %q, it must be a number up to 65535", digits)
	}
	if name == "localhost" {
		name = "127.0.0.1"
	}
	switch ip, err := netip.ParseAddr(cmp.Or(name, "0.0.0.0")); {
	case err != nil:
		return fmt.Sprintf("/dns/%s/tcp/%d", name, port), nil
	case ip.Is4():
		return fmt.Sprintf("/ip4/%s/tcp/%d", ip, port), nil
	default:
		return fmt.Sprintf("/ip6/%s/tcp/%d", ip, port), nil
	}
}

// listen returns where the owner of a libp2p address listens: for a host name, on all interfaces.
func (a address) listen() string {
	place, _, _ := strings.Cut(a.dial, "/p2p/")
	switch parts := strings.SplitN(place, "/", 4); {
	case len(parts) < 4 || !strings.HasPrefix(parts[1], "dns"):
		return place
	case parts[1] == "dns6":
		return "/ip6/::/" + parts[3]
	default:
		return "/ip4/0.0.0.0/" + parts[3]
	}
}

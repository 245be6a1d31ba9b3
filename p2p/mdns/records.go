package mdns

import (
	"bytes"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/dns/dnsmessage"
)

const (
	domain = ".local."
	prefix = "dnsaddr="
	ttl    = 120 // seconds; nobody of ours keeps records
)

// The bounds of what is read. What is beyond them is left out.
const (
	packetMax  = 9000 // bytes, of RFC 6762
	recordsMax = 64   // of a packet, with its questions
	addrsMax   = 2    // of a packet, which is one peer's: the best come first
)

// records makes and reads the packets of one service, for one that is a part of it.
type records struct{ service, instance string }

// question asks who is there. It fails if the names of the records are too long.
func (r records) question() ([]byte, error) {
	if _, err := dnsmessage.NewName(r.instance + "." + r.service + domain); err != nil {
		return nil, err
	}
	name := dnsmessage.MustNewName(r.service + domain)
	m := dnsmessage.Message{Questions: []dnsmessage.Question{{Name: name, Type: dnsmessage.TypePTR, Class: dnsmessage.ClassINET}}}
	return m.Pack()
}

// answer says that we are, and where. It is nothing if that fits into no packet.
// local are the IP addresses of the interface that sends it.
func (r records) answer(addrs []string, local ...netip.Addr) []byte {
	service, instance := dnsmessage.MustNewName(r.service+domain), dnsmessage.MustNewName(r.instance+"."+r.service+domain)
	text := new(dnsmessage.TXTResource)
	for _, a := range addrs {
		text.TXT = append(text.TXT, prefix+a)
	}
	m := dnsmessage.Message{
		Header:      dnsmessage.Header{Response: true, Authoritative: true},
		Answers:     []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: service, Class: dnsmessage.ClassINET, TTL: ttl}, Body: &dnsmessage.PTRResource{PTR: instance}}},
		Additionals: []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: instance, Class: dnsmessage.ClassINET, TTL: ttl}, Body: text}},
	}
	m.Additionals = append(r.location(instance, addrs, local), m.Additionals...)
	b, err := m.Pack()
	if err != nil || len(b) > packetMax {
		return nil
	}
	return b
}

// location returns an SRV record and the A or AAAA record of its target. go-libp2p dials only what
// the TXT record says, but discards an answer that lacks these. The IP address is the first one in
// addrs, or in local if addrs holds only names.
func (r records) location(instance dnsmessage.Name, addrs []string, local []netip.Addr) []dnsmessage.Resource {
	ip, port := endpoint(addrs)
	if !ip.IsValid() && len(local) > 0 {
		ip = local[0]
	}
	var address dnsmessage.ResourceBody
	switch {
	case ip.Is4():
		address = &dnsmessage.AResource{A: ip.As4()}
	case ip.Is6():
		address = &dnsmessage.AAAAResource{AAAA: ip.As16()}
	default:
		return nil
	}
	header := func(name dnsmessage.Name) dnsmessage.ResourceHeader {
		return dnsmessage.ResourceHeader{Name: name, Class: dnsmessage.ClassINET, TTL: ttl}
	}
	target := dnsmessage.MustNewName(r.instance + domain)
	return []dnsmessage.Resource{
		{Header: header(instance), Body: &dnsmessage.SRVResource{Target: target, Port: port}},
		{Header: header(target), Body: address},
	}
}

// endpoint returns the IP address and port of the first direct multiaddress that has an IP address.
// If there are only names, it returns the port of the last.
func endpoint(addrs []string) (ip netip.Addr, port uint16) {
	for _, a := range addrs {
		parts := strings.Split(a, "/") // "", "ip4", address, "tcp", port, ...
		if len(parts) < 5 || slices.Contains(parts, "p2p-circuit") {
			continue
		}
		if number, err := strconv.ParseUint(parts[4], 10, 16); err == nil {
			port = uint16(number)
		}
		if ip, err := netip.ParseAddr(parts[2]); err == nil {
			return ip, port
		}
	}
	return netip.Addr{}, port
}

// fitting returns the addresses that fit into one answer, in their order.
func fitting(addrs []string) (fit []string) {
	const stringMax = 255 // bytes of one string in a TXT record
	room := 1100          // with the other records, the answer stays within an Ethernet frame
	for _, a := range addrs {
		if size := len(prefix) + len(a); size <= stringMax && size < room {
			fit, room = append(fit, a), room-size-1
		}
	}
	return fit
}

// parse tells whether a packet asks for the service, and the addresses that it gives of others. One of something else, or of nothing, says neither.
func (r records) parse(b []byte) (asked bool, addrs []string) {
	var p dnsmessage.Parser
	head, err := p.Start(b)
	if err != nil || len(b) > packetMax {
		return false, nil
	}
	left := recordsMax
	for ; left > 0; left-- {
		q, err := p.Question()
		if err != nil {
			break // they are over, or p gives nothing more
		}
		asked = asked || !head.Response && strings.EqualFold(q.Name.String(), r.service+domain)
	}
	for _, section := range []struct {
		next func() (dnsmessage.ResourceHeader, error)
		skip func() error
	}{{p.AnswerHeader, p.SkipAnswer}, {p.AuthorityHeader, p.SkipAuthority}, {p.AdditionalHeader, p.SkipAdditional}} {
		for ; left > 0; left-- {
			x, err := section.next()
			if err != nil {
				break
			}
			if x.Type == dnsmessage.TypeTXT && r.other(x.Name) {
				text, _ := p.UnknownResource()
				addrs = append(addrs, addrsOf(text.Data, addrsMax-len(addrs))...)
			} else if section.skip() != nil {
				return asked, addrs
			}
		}
	}
	return asked, addrs
}

// other is whether a name is that of an instance of the service, and not ours.
func (r records) other(name dnsmessage.Name) bool {
	instance, of, _ := strings.Cut(name.String(), ".")
	return strings.EqualFold(of, r.service+domain) && !strings.EqualFold(instance, r.instance)
}

// addrsOf are the first addresses in the strings of a TXT record, each of which has its length before it.
// Loopback addresses go last: go-libp2p sends them too, often first.
func addrsOf(text []byte, most int) (addrs []string) {
	var last []string
	for len(text) > 0 && len(addrs) < most {
		end := 1 + int(text[0])
		if end > len(text) {
			break
		}
		if a, ok := bytes.CutPrefix(text[1:end], []byte(prefix)); ok {
			if !loopback(string(a[:min(len(a), 16)])) { // a short prefix costs no allocation
				addrs = append(addrs, string(a))
			} else if len(last) < most {
				last = append(last, string(a))
			}
		}
		text = text[end:]
	}
	return append(addrs, last[:min(len(last), most-len(addrs))]...)
}

func loopback(addr string) bool {
	return strings.HasPrefix(addr, "/ip4/127.") || strings.HasPrefix(addr, "/ip6/::1/")
}

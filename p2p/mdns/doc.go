// Package mdns finds peers in the same local network, and lets them find us, by multicast DNS: nobody has to know an address. It tells addresses and believes
// none; whom to dial is for a governor (package p2p/governor). Do not use it to find peers beyond the local network: routers do not pass it on.
//
// # Concepts
//
// [Run] asks who is there and says where we are reached: at once, after a second, and then after pauses that double up to an hour. Whoever hears the
// question answers it. So two that are there find each other as soon as the second starts, and nothing polls.
//
// What is sent is libp2p's: a PTR record of the service, an SRV record with its A or AAAA record,
// and a TXT record with "dnsaddr=" and a multiaddress for each address. [Service] names that of one chain, so that
// only its own nodes are found. go-libp2p's mDNS service finds us, and is found, under the same service name.
//
// A node that is reached on this machine alone looks for others there alone, on the loopback interface.
//
// # Concurrency
//
// Run keeps its caller's task, and starts one for each interface. All of them call Config.Addrs and Config.Found, perhaps at once. While Found takes its time,
// that interface is not read.
//
// # Errors
//
// Run: a service without a name that DNS can carry; what Config.Found returns; that of ctx. A machine that cannot multicast is no error: Config.Tracer is told once ([Paused]),
// and Run tries again every minute, with the interfaces that are up then.
//
// # Hostile neighbours
//
// Anybody in the local network may claim anything, as often as the line carries it. On each interface
//
//   - 64 packets are read, then none for 100 ms: the system drops what its buffer does not hold. What was sent to this machine alone is left out, since it may come from anywhere;
//   - of a packet 9,000 bytes, 64 records and 2 addresses are read;
//   - Config.Found is told of 4 addresses a minute of one host, of 32 hosts, and of the same address of one host once a minute.
//
// So a host that floods takes no other's share, only packets from a full buffer. One that speaks as many hosts can take all that is told while it does. Then others are heard
// again when they speak, in the next minute at the earliest, within an hour at the latest. What was found before stays with whoever was told: nothing here takes it back.
//
// # Limits
//
// IPv4. While an interface works, others that come up later are not noticed. A question is answered once a second at most. What cannot be parsed is left out.
// An answer carries the first 1,100 bytes of addresses, and none of more than 247 bytes.
// Who believes an address that is false pays one dial.
//
// # Sources
//
// RFC 6762 (multicast DNS), RFC 6763 (service discovery), libp2p's specification of its use.
package mdns

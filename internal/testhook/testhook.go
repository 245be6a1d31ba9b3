package testhook

// Packets holds quicreuse.Options. libp2p.HostConfig embeds it.
type Packets []any

func (p *Packets) packetsHook() *Packets { return p }

// HostConfig is a *libp2p.HostConfig.
type HostConfig interface{ packetsHook() *Packets }

// SetPackets gives a host's QUIC transport further options, each of which is a quicreuse.Option.
func SetPackets(c HostConfig, options ...any) { *c.packetsHook() = options }

// Disk holds a vfs.FS, or nothing. pebble.Config embeds it.
type Disk struct{ files any }

func (d *Disk) diskHook() *Disk { return d }

// StoreConfig is a *pebble.Config.
type StoreConfig interface{ diskHook() *Disk }

// SetDisk makes a store keep its files in a vfs.FS.
func SetDisk(c StoreConfig, files any) { c.diskHook().files = files }

// DiskOf returns what [SetDisk] has set, or nil.
func DiskOf(c StoreConfig) any { return c.diskHook().files }

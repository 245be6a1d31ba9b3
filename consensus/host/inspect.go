package host

import "github.com/synodkit/synod/consensus/internal/wire"

// messages describes the protocol to a wire.Inspector.
func (p *family) messages() wire.Messages {
	return wire.Messages{Format: p.Format, Direct: p.direct != nil || p.proves == nil, Describe: func(w wire.Fact) wire.Description {
		f := p.describeFact(w)
		return wire.Description{
			Height: f.View.Height, Round: f.View.Round, Step: f.Step(), Bodies: f.Signed.Bodies,
			Encoded: p.kinds[w.Pool].Value.Append(nil, w.Value),
		}
	}}
}

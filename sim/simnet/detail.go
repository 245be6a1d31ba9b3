package simnet

import (
	"github.com/synodkit/synod/internal/show"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
)

// detail returns the name and contents of a message that a session sends.
func (s *Stream) detail(st table.Step, session *p2p.Session) string {
	if s.described != "" {
		return st.Name + " " + s.described
	}
	contents, wrapped := show.Message(session.Sending())
	switch {
	case contents == "":
		return st.Name
	case wrapped: // its name is the same in every protocol of package request
		return st.Name + " " + contents + " (" + show.Line(st.Protocol) + ")"
	}
	return st.Name + " " + contents
}

// rawDetail returns the contents of data that belongs to no session, or "" if the message's text has them all.
func rawDetail(data []byte) string {
	if said(data) == string(data) {
		return ""
	}
	return show.Bytes(data)
}

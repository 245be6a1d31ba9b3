package opaque

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// State holds a protocol's cells without naming their types.
type State struct{ cells any }

// Exported is any type that is declared as a State.
type Exported interface{ ~struct{ cells any } }

func hide[S Exported, P any](cells P) *S { return &S{cells} }

// Cells returns what s hides.
func Cells[P any, S Exported](s *S) P { return State(*s).cells.(P) }

// Table hides the state of a table in an S.
func Table[S Exported, P any](t rule.Table[P]) rule.Table[*S] {
	return rule.WrapTable(t, hide[S, P], Cells[P, S])
}

// World hides the state of a model in an S.
func World[S Exported, P any](w rule.World[P]) rule.World[*S] {
	return rule.WrapWorld(w, hide[S, P], Cells[P, S])
}

// Family hides the state of a protocol in an S.
func Family[S Exported, P any](f host.Family[P]) host.Family[*S] {
	return wrapFamily(f, hide[S, P], Cells[P, S])
}

// LogFamily hides the state of a log protocol in an S.
func LogFamily[S Exported, P any](f host.LogFamily[P]) host.LogFamily[*S] {
	return wrapLogFamily(f, hide[S, P], Cells[P, S])
}

// Spec hides the state of a specification in an S.
func Spec[S Exported, P any](s host.Spec[P]) host.Spec[*S] {
	return WrapSpec(s, hide[S, P], Cells[P, S])
}

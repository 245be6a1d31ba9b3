package opaque

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

type exported State

// requireEveryField sets one exported field at a time, and requires that convert keeps it.
func requireEveryField[A, B any](t *testing.T, convert func(A) B) {
	for field := range reflect.TypeFor[A]().Fields() {
		if !field.IsExported() {
			continue
		}
		var a A
		fill(reflect.ValueOf(&a).Elem().FieldByName(field.Name))
		got := reflect.ValueOf(convert(a)).FieldByName(field.Name)
		require.False(t, got.IsZero() || got.Kind() == reflect.Slice && got.Len() == 0, "%T loses %s", a, field.Name)
	}
}

func fill(v reflect.Value) {
	switch t := v.Type(); t.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Func:
		v.Set(reflect.MakeFunc(t, nil))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(t, 1, 1))
	case reflect.Map:
		v.Set(reflect.MakeMap(t))
	case reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
	case reflect.Struct:
		fill(v.Field(0))
	case reflect.Interface:
		v.Set(reflect.ValueOf(host.Family[int]{}))
	default:
		v.Set(reflect.ValueOf(1).Convert(t))
	}
}

func TestNoFieldIsLost(t *testing.T) {
	requireEveryField(t, Table[exported, int])
	requireEveryField(t, World[exported, int])
	requireEveryField(t, Family[exported, int])
	requireEveryField(t, LogFamily[exported, int])
	requireEveryField(t, Spec[exported, int])
	requireEveryField(t, func(m host.Model[int]) host.Model[*exported] {
		return Spec[exported](host.Spec[int]{Models: []host.Model[int]{m}}).Models[0]
	})
}

func TestASpecificationSeesItsOwnTypes(t *testing.T) {
	f := host.Family[int]{Table: func(host.Epoch) rule.Table[int] { return rule.Table[int]{New: func(*rule.Space) int { return 7 }} }}
	var asked host.Protocol
	s := Spec[exported](host.Spec[int]{
		Protocol: f, Models: []host.Model[int]{{Protocol: f}},
		Invariant:   func(_ *rule.Tx, members []int) error { return fmt.Errorf("%v", members) },
		FaultyFacts: func(_ host.Epoch, m host.Model[int]) []rule.FaultyFacts { asked = m.Protocol; return nil },
	})
	state := s.Protocol.(host.Family[*exported]).Table(host.Epoch{}).New(nil)
	require.EqualError(t, s.Invariant(nil, []*exported{state}), "[7]")
	s.FaultyFacts(host.Epoch{}, s.Models[0])
	require.IsType(t, f, asked)
	require.Nil(t, s.Lemmas)
}

package service

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAProblemThatComesAndGoesHidesNoOther(t *testing.T) {
	problem := func(topic, text string) fact {
		return fact{ChangeEvent{Kind: "problem", Detail: text, Warning: true}, topic}
	}
	var reported reportedFacts
	counts := map[string]int{}
	look := func(now time.Duration, current ...fact) {
		for _, e := range reported.update(current, now) {
			counts[e.Kind+" "+e.Detail]++
		}
	}
	for i := range 25 {
		now := time.Duration(2*i) * time.Second
		look(now, problem("a", "flood"), problem("", "own"))
		look(now + time.Second)
	}
	look(50*time.Second, problem("b", "other"))
	want := map[string]int{
		"problem flood": resolutionsMax + 1, "resolved flood": resolutionsMax, "problem own": 25, "resolved own": 25, "problem other": 1,
	}
	require.Equal(t, want, counts)
	look(time.Minute, problem("b", "other"))
	want["resolved flood"]++
	require.Equal(t, want, counts)
}

func TestAProblemIsResolvedOnAClockBelowZero(t *testing.T) {
	var reported reportedFacts
	reported.update([]fact{{ChangeEvent: ChangeEvent{Kind: "problem", Detail: "down", Warning: true}}}, -time.Hour)
	require.Equal(t, []ChangeEvent{{Kind: "resolved", Detail: "down"}}, reported.update(nil, time.Second-time.Hour))
}

package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAPeerThatRewordsAProblemHidesNoNews(t *testing.T) {
	var out strings.Builder
	p := reportPrinter{out: &out}
	for i := range 50 {
		p.print(report{"term 1", []string{fmt.Sprint("flood ", i)}, []string{"a"}}, time.Duration(i)*time.Second)
	}
	require.Equal(t, 1+minorReportsMax, strings.Count(out.String(), "flood"))

	out.Reset()
	p.print(report{"term 1", []string{"flood", "disk"}, []string{"a", "b"}}, 50*time.Second)
	p.print(report{"term 2", []string{"flood"}, []string{"a"}}, 51*time.Second)
	p.print(report{summary: "term 2"}, 52*time.Second)
	require.Equal(t, "term 1\n  flood\n  disk\nterm 2\n  flood\n", out.String())

	out.Reset()
	p.print(report{summary: "term 2"}, 60*time.Second)
	p.print(report{summary: "term 2"}, 61*time.Second)
	require.Equal(t, "term 2\n", out.String())
}

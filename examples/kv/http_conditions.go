package main

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

// noRevision stands for an entity tag that no entry has.
const noRevision uint64 = math.MaxUint64

var entityTag = regexp.MustCompile(`^[\s,]*(W/)?"([^"\s]*)"\s*(,[\s,]*|$)`)

// setETag gives an entry's revision as its entity tag.
func setETag(w http.ResponseWriter, e entry) {
	if e.Revision != 0 {
		w.Header().Set("ETag", fmt.Sprintf(`"%d"`, e.Revision))
	}
}

// parseCondition returns a command that has only the condition of If-Match or If-None-Match, as in RFC 9110.
func parseCondition(r *http.Request, name string) (c command, _ error) {
	given, negated := strings.Join(r.Header.Values(name), ","), name == "If-None-Match"
	if r.Header.Values(name) == nil {
		return c, nil
	}
	var revisions []uint64
	rest := given
	if given == "*" { // any revision but that of an absent key
		revisions, negated, rest = []uint64{0}, !negated, ""
	}
	for rest != "" || revisions == nil {
		tag := entityTag.FindStringSubmatch(rest)
		if tag == nil {
			return c, invalid(`%s is <%.100s>, it must be * or revisions in double quotes, as in the ETag header`, name, given)
		}
		revision, _ := strconv.ParseUint(tag[2], 10, 64)
		if weak := tag[1] != ""; revision == 0 || strconv.FormatUint(revision, 10) != tag[2] || weak && !negated {
			revision = noRevision
		}
		revisions, rest = append(revisions, revision), rest[len(tag[0]):]
	}
	if negated {
		return command{IfNone: revisions}, nil
	}
	return command{IfAny: revisions}, nil
}

// addConditions adds those of the headers to a command.
func (a api) addConditions(ctx context.Context, c *command, r *http.Request) error {
	for _, name := range []string{"If-Match", "If-None-Match"} {
		more, err := parseCondition(r, name)
		if err != nil {
			return err
		}
		switch c.IfNone = append(c.IfNone, more.IfNone...); {
		case len(more.IfAny) == 1 && c.IfRevision == nil:
			c.IfRevision = &more.IfAny[0]
		case more.IfAny != nil && c.IfAny != nil: // the key must both exist and be absent
			c.IfAny = []uint64{noRevision}
		case more.IfAny != nil:
			c.IfAny = more.IfAny
		}
	}
	if c.IfAny == nil && c.IfNone == nil {
		return nil
	}
	return a.checkUpgraded(ctx)
}

// checkUpgraded fails while a member may run a release that ignores IfAny and IfNone, and would overwrite the value.
func (a api) checkUpgraded(ctx context.Context) error {
	s, err := stm.Query(ctx, a.Status)
	if err != nil || s.Format > 1 {
		return err
	}
	if s, err = service.Read(ctx, a.Replica, a.Status); err != nil || s.Format > 1 {
		return err
	}
	if s.Commands > 0 || slices.ContainsFunc(s.Members, func(m service.MemberStatus) bool { return m.Format == 1 }) {
		return fmt.Errorf("%w: until all members are upgraded, only If-Match with one tag and If-None-Match: * work", service.ErrUnavailable)
	}
	return nil
}

package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/service"
)

// request is what the words after the flags ask for.
type request struct {
	verb   string // id, status, leader or change
	leader service.ID
	change service.MemberChange
}

// parseRequest refuses any word that would have no effect.
func parseRequest(words []string) (request, error) {
	if len(words) == 0 {
		return request{}, errors.New("want id, status, leader or a change of members; see --help")
	}
	for _, word := range words {
		if strings.HasPrefix(word, "-") { // package flag has stopped at the first word
			return request{}, fmt.Errorf("%.80q comes after %.80q: put all flags first", word, words[0])
		}
	}
	verb, rest := words[0], words[1:]
	switch verb {
	case "id", "status":
		if len(rest) > 0 {
			return request{}, fmt.Errorf("%s takes no argument, got %.80q", verb, rest[0])
		}
		return request{verb: verb}, nil
	case "leader":
		if len(rest) != 1 {
			return request{}, fmt.Errorf("leader takes one ID, got %d", len(rest))
		}
		return request{verb: verb, leader: service.ID(rest[0])}, nil
	}
	change, err := parseChange(words)
	return request{verb: "change", change: change}, err
}

// parseChange reads pairs of a verb and a member.
func parseChange(words []string) (change service.MemberChange, _ error) {
	for pair := range slices.Chunk(words, 2) {
		verb, member := pair[0], ""
		if len(pair) == 2 {
			member = pair[1]
		}
		switch verb {
		case "add":
			change.Add = append(change.Add, member)
		case "add-learner":
			change.AddLearners = append(change.AddLearners, member)
		case "promote":
			change.Promote = append(change.Promote, service.ID(member))
		case "demote":
			change.Demote = append(change.Demote, service.ID(member))
		case "remove":
			change.Remove = append(change.Remove, service.ID(member))
		default:
			return change, fmt.Errorf("%.80q: want add, add-learner, promote, demote or remove, or else only id, status or leader", verb)
		}
		if member == "" {
			return change, fmt.Errorf("%s needs a member after it", verb)
		}
	}
	return change, nil
}

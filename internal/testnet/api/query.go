package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// Query asks for a value of the ledger. parameters is empty, or begins with a question mark. It refuses
// an answer about another key, since a proxy may merge the slashes in a path and resolve its dots.
func (c *Client) Query(ctx context.Context, query, parameters string) (Value, error) {
	escaped := url.PathEscape(query)
	if query == "." || query == ".." { // the node itself would resolve these
		escaped = strings.ReplaceAll(query, ".", "%2E")
	}
	v, err := Get[Value](ctx, c, "/query/"+escaped+parameters)
	if absent, ok := absentKey(err); ok && absent != fmt.Sprintf("%.200s", query) {
		return Value{}, changedKey(query, absent)
	}
	if err != nil {
		return Value{}, err
	}
	asked := string([]rune(query)) // JSON replaces bytes that are not UTF-8
	otherKey := v.Key != "" && v.Key != asked
	otherRoute := v.Key == "" && v.Value == "" && query != ""
	if otherKey || otherRoute {
		return Value{}, changedKey(query, v.Key)
	}
	return v, nil
}

// absentKey returns the first 200 characters of the key that a node's refusal calls absent. A refusal quotes
// no more, so a proxy that changes a later character can still make an entry look absent.
func absentKey(err error) (key string, ok bool) {
	refusal, ok := errors.AsType[*StatusError](err)
	if !ok || refusal.Status != http.StatusNotFound {
		return "", false
	}
	quoted, err := strconv.QuotedPrefix(refusal.Reason)
	if err != nil || !strings.HasPrefix(refusal.Reason, quoted+" has no value") {
		return "", false
	}
	key, err = strconv.Unquote(quoted)
	return key, err == nil
}

func changedKey(asked, answered string) error {
	return fmt.Errorf("the answer is for %.200q instead of %.200q: a proxy must pass paths on unchanged", answered, asked)
}

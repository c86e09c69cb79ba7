package recordview

import (
	"context"
	"strings"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/recordmatch"
	"gregor/broker/internal/operate/inspect/schemaview"
	"gregor/internal/protocol"
)

// A search with KeyAsShown first looks for the exact bytes, so that it uses the index and never mixes a key with similar
// ones. A second pass follows only if that finds nothing, and it is the only pass if schemas may have given the key
// several encodings. These prefixes of Found.Next say how far it has come.
const (
	nothingYet = "none:"
	hexPass    = "hex:"
	shownPass  = "shown:"
)

func searchShownKey(ctx context.Context, c relay.Caller, l layout, q protocol.SearchQuery) (protocol.Found, error) {
	for _, pass := range []string{hexPass, shownPass} {
		if after, ok := strings.CutPrefix(q.After, pass); ok {
			q.After = after
			return secondPass(ctx, c, l, q, pass)
		}
	}
	if q.After == "" && mayHaveEncodings(ctx, c, q) {
		return secondPass(ctx, c, l, q, shownPass)
	}
	noneBefore := q.After == "" || strings.HasPrefix(q.After, nothingYet)
	q.After, q.KeyAsShown = strings.TrimPrefix(q.After, nothingYet), false
	found, err := searchStep(ctx, c, l, q)
	if err != nil || !noneBefore || len(found.Records) > 0 {
		return found, err
	}
	if !found.Complete {
		found.Next = nothingYet + found.Next
		return found, nil
	}
	pass := choosePass(ctx, c, q)
	if pass == "" {
		return found, nil
	}
	q.After = ""
	return secondPass(ctx, c, l, q, pass)
}

func mayHaveEncodings(ctx context.Context, c relay.Caller, q protocol.SearchQuery) bool {
	if len(q.Key) == 0 || len(q.Key) > recordmatch.MaxTextBytes {
		return false
	}
	return q.EveryEncoding || schemaview.Enabled(ctx, c) && schemaview.HasKeySubject(ctx, c, q.Topic)
}

// choosePass returns "" if no other key is shown like that of q.
func choosePass(ctx context.Context, c relay.Caller, q protocol.SearchQuery) string {
	switch {
	case len(q.Key) == 0 || len(q.Key) > recordmatch.MaxTextBytes:
		return ""
	case schemaview.MayBeDecodedKey(ctx, c, q.Topic, q.Key):
		return shownPass
	case recordmatch.HexKey(q.Key) != nil:
		return hexPass
	case recordmatch.IsAmbiguousKey(q.Key):
		return shownPass
	}
	return ""
}

func secondPass(ctx context.Context, c relay.Caller, l layout, q protocol.SearchQuery, pass string) (protocol.Found, error) {
	q.After, q.KeyAsShown = pass+q.After, true
	found, err := searchStep(ctx, c, l, inCurrentPass(q))
	if found.Next != "" {
		found.Next = pass + found.Next
	}
	return found, err
}

// inCurrentPass returns q as the pass that q.After names searches for it.
func inCurrentPass(q protocol.SearchQuery) protocol.SearchQuery {
	if !q.KeyAsShown {
		return q
	}
	if after, ok := strings.CutPrefix(q.After, hexPass); ok {
		q.After, q.Key = after, recordmatch.HexKey(q.Key)
	}
	q.After, q.KeyAsShown = strings.CutPrefix(strings.TrimPrefix(q.After, nothingYet), shownPass)
	return q
}

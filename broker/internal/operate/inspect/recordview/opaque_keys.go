package recordview

import (
	"errors"
	"fmt"
	"sync"

	"gregor/internal/protocol"
	"gregor/internal/schema/schemaclient"
)

// opaqueKeys collects the keys that a step could not compare. It is safe for concurrent use.
type opaqueKeys struct {
	mu       sync.Mutex
	examples protocol.OpaqueKeys
	passing  error // why a key was not decoded, if another attempt may succeed
}

// note is for recordmatch.Matcher.OpaqueKey.
func (o *opaqueKeys) note(key []byte, undecoded error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case undecoded == nil && o.examples.Binary == "":
		o.examples.Binary = fmt.Sprintf("%.32x", key)
	case undecoded != nil && o.examples.Undecoded == "":
		o.examples.Add(protocol.UndecodedKey(key, undecoded))
	}
	if errors.Is(undecoded, schemaclient.ErrUnavailable) || errors.Is(undecoded, errOutOfTime) {
		o.passing = undecoded
	}
}

// opaqueKeysOf returns what a leader could not compare. One of release 0.8 does not tell.
func opaqueKeysOf(in stepRequest, leader int32, out stepResult) protocol.OpaqueKeys {
	switch {
	case out.Opaque != nil:
		return *out.Opaque
	case in.EveryEncoding && out.Bytes > 0:
		return protocol.OpaqueKeys{
			Undecoded: fmt.Sprintf("broker %d runs an older gregor, which does not tell whether it has decoded them", leader),
		}
	}
	return protocol.OpaqueKeys{}
}

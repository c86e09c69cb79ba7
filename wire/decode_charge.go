package wire

import (
	"errors"
	"fmt"
)

const (
	// batchProduce is the first version of Produce without message sets, and flexibleProduce the first with tags.
	batchProduce, flexibleProduce = 3, 9
	// conversionCost is how many times its size a frame of message sets takes while they are turned into batches.
	conversionCost = 4
	// partCost is what a topic or a partition of a Produce request takes, decoded and as its result.
	partCost = 512
)

// expansion is how many times its size a frame above freeDecode may take while it is handled. Batches are not copied.
func expansion(h header) int64 {
	switch {
	case h.key != keyProduce:
		return decodeCost
	case h.version < batchProduce:
		return conversionCost
	}
	return 1
}

func (c *conn) decodeCharge() int64 {
	if c.frame.spilled { // its parts are not known before it is skimmed
		return int64(c.frame.size)*expansion(c.header()) + maxProduceParts*partCost
	}
	return decodeCharge(c.in.buf.b[c.in.r+4:][:c.frame.size])
}

// decodeCharge is what a whole frame above freeDecode takes from the budget while it is handled, its buffer included.
func decodeCharge(frame []byte) int64 {
	h := peekHeader(frame)
	n := int64(len(frame)) * expansion(h)
	if h.key != keyProduce {
		return n
	}
	// A malformed frame has no parts here, and is refused when it is parsed.
	_, body, _ := parseHeader(frame, h.version >= flexibleProduce)
	if parts, _, _ := countParts(body, h.version); parts*partCost > freeDecode {
		n += int64(parts) * partCost
	}
	return n
}

// checkDecodable refuses a frame that might not fit into memory even if it were alone.
func (c *conn) checkDecodable(h header) *ending {
	if h.key == keyProduce && c.srv.cfg.Spill != nil {
		return nil // see checkConvertible
	}
	limit, times := c.srv.cfg.MaxDecodedBytes, expansion(h)
	if limit <= 0 || times == 1 || c.priority || int64(c.frame.size) <= max(freeDecode, limit/times) {
		return nil
	}
	return end(reasonBadFrame, fmt.Sprintf("length %d, but there is memory to decode only %d; send smaller requests, "+
		"or give the broker more memory (gregor.memory.limit.bytes)", c.frame.size, limit/times))
}

// errNoMemory tells a message set that is too large from a request that cannot be parsed.
var errNoMemory = errors.New("there is memory to convert only")

// checkConvertible refuses a Produce body with a message set that might not fit into memory. The sets are converted one
// at a time, so only the largest counts.
func (c *conn) checkConvertible(body []byte, version int16, spilled *Spilled) error {
	limit := max(freeDecode, c.srv.cfg.MaxDecodedBytes/conversionCost)
	if c.srv.cfg.Spill == nil || version >= batchProduce || int64(c.frame.size) <= limit {
		return nil
	}
	_, largest, _ := countParts(body, version) // checkProduce has found no error
	if spilled != nil {
		for _, e := range spilled.extents {
			largest = max(largest, e.size)
		}
	}
	if int64(largest) > limit {
		return fmt.Errorf("a message set has %d bytes, but %w %d; send smaller batches, "+
			"or give the broker more memory (gregor.memory.limit.bytes)", largest, errNoMemory, limit)
	}
	return nil
}
